/**
 * Builds a definition from options, files, data and earlier runs. Only those who start runs need
 * it.
 */
package io.coppice.planner;
