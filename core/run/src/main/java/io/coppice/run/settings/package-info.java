/**
 * All settings of a definition, with defaults and limits. It also has the rules by which partners
 * refuse a run.
 */
package io.coppice.run.settings;
