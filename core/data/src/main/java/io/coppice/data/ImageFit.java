package io.coppice.data;

/** How an image is resized if its aspect ratio differs from the network's input. */
public enum ImageFit {
  /** Crops the centre. */
  CROP,
  /** Adds black bars. */
  PAD,
  /** Changes the aspect ratio. */
  STRETCH
}
