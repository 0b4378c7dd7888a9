/**
 * Decodes images, and gives them a run's size and colours. It also reads the files of MNIST and
 * CIFAR-10.
 */
package io.coppice.data.image;
