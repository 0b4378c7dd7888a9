/**
 * Whether a partner takes part in a run, and with which samples. Agents and keepers share these
 * rules.
 */
package io.coppice.consent;
