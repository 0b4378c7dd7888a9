/** A Kafka broker and a schema registry inside the process. Demo, host and tests use them. */
package io.coppice.embedded;
