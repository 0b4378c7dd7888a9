/**
 * Pure computation, without Kafka. This package has only the argument checks that its subpackages
 * share.
 */
package io.coppice.learning;
