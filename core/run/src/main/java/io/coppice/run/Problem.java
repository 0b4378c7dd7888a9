package io.coppice.run;

/**
 * A mistake in a definition.
 *
 * @param sentence what is wrong, and what would be right
 */
public record Problem(Setting<?> setting, String sentence) {}
