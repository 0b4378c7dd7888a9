/**
 * Runs one organisation's side of federated training inside a Java program. Start with {@link
 * io.coppice.partner.PartnerNode}.
 *
 * <p>The organisation is a <em>partner</em>, and its <em>owner</em> is the person who consents. Its
 * <em>agent</em> trains, and its <em>keeper</em> helps to unmask the sums of secure aggregation.
 * Both reach Kafka (the <em>log</em>) through an HTTPS <em>relay</em>, run by the <em>operator</em>
 * who starts the runs.
 */
@NullMarked
package io.coppice.partner;

import org.jspecify.annotations.NullMarked;
