/**
 * Applies a trained model to files, pipes, Kafka topics and videos. It also turns a partner's topic
 * into a table for training.
 */
package io.coppice.serving;
