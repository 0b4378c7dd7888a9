/** Reads and writes the topics of a run. Readers validate each record, and ignore invalid ones. */
package io.coppice.protocol.log;
