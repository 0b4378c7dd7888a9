/** The pruning service. It publishes masks and checkpoints, and evaluates models on test data. */
package io.coppice.pruning.service;
