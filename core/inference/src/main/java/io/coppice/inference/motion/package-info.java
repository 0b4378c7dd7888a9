/** Finds what moves in front of a fixed camera, and follows it. It needs no model. */
package io.coppice.inference.motion;
