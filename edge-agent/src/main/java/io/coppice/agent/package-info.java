/**
 * The client of federated learning. It follows runs, trains on local data, and submits signed
 * updates.
 */
package io.coppice.agent;
