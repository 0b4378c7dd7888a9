/**
 * Runs a partner of a coalition inside a Java program. Start with {@link
 * io.coppice.partner.PartnerNode}.
 */
@NullMarked
package io.coppice.partner;

import org.jspecify.annotations.NullMarked;
