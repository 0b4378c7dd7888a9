package io.coppice.data;

/** What happens to images of another shape than a run wants. */
public enum ImageFit {
  /** Cuts off what is too long, the same on both sides. */
  CROP,
  /** Adds black bars. */
  PAD,
  /** Changes the proportions. */
  STRETCH
}
