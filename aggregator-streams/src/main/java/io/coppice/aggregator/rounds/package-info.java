/** The coordinator, which opens and closes rounds. It is the only writer of the ledger. */
package io.coppice.aggregator.rounds;
