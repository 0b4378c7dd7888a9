/** Verifies, adapts and stores the models that a partner gets from finished runs. */
package io.coppice.partner.models;
