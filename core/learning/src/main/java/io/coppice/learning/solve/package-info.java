/**
 * Prunes a pretrained network and solves its head in closed form. Both need only sums over forward
 * passes.
 */
package io.coppice.learning.solve;
