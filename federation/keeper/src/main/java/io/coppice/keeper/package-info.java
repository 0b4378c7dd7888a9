/**
 * A partner's part of secure aggregation. It unblinds each round's sum once, after it has checked
 * the round.
 */
package io.coppice.keeper;
