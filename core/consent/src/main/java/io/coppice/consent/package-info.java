/**
 * Decides whether an organisation (a <em>partner</em>) takes part in a training run, and with which
 * samples. Its <em>owner</em> is the person who consents. The <em>operator</em> defines the runs,
 * and is not trusted.
 *
 * <p>A partner's <em>agent</em> trains, and its <em>keeper</em> helps to unmask the sums of secure
 * aggregation; both obey these rules. A <em>private</em> run uses secure aggregation, and one
 * <em>with noise</em> adds differential privacy.
 */
package io.coppice.consent;
