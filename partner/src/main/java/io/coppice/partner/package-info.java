/**
 * Runs a partner of a coalition inside a Java program. Start with {@link
 * io.coppice.partner.PartnerNode}.
 */
package io.coppice.partner;
