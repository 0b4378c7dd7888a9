package io.coppice.inference.motion;

import io.coppice.data.image.Box;

/**
 * A connected part of a frame that differs from the background.
 *
 * @param box in pixels
 * @param hasOutline whether it has edges that the background lacks. A patch of light has none
 */
public record Blob(Box box, boolean hasOutline) {}
