/**
 * The frame of all long-running programs: options, health and metrics. Their workers start over
 * after a failure.
 */
package io.coppice.service;
