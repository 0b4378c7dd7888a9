/**
 * The contract of the log: Avro records, topics, digests and signatures. docs/log-format.md
 * describes it.
 */
package io.coppice.schemas;
