/**
 * What both halves of the topology share: each record takes effect once, no record stops a task,
 * and lost state is rebuilt from the log.
 */
package io.coppice.aggregator.task;
