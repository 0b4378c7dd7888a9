package io.coppice.data.source;

/** The two parts of published data sets. */
public enum Split {
  /** For training, divided among agents. */
  TRAIN,
  /** For evaluation only. */
  TEST
}
