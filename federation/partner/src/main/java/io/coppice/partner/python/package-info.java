/**
 * The Java child process of the Python package. The user's script trains, while this process
 * handles keys, consent and secure aggregation.
 */
package io.coppice.partner.python;
