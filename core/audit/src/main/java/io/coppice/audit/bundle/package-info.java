/**
 * A run's records as a directory of Avro files with a manifest. Anybody can read this evidence
 * without a broker, a registry or Coppice. {@code docs/audit.md} describes the format.
 */
package io.coppice.audit.bundle;
