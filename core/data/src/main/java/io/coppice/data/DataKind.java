package io.coppice.data;

/** What the samples of a data set or a run are. Defaults, questions and messages depend on it. */
public enum DataKind {
  /** Single rows with named columns, as in a CSV file. */
  TABLE,
  /** Several consecutive rows with named columns: windows of a time series. */
  WINDOWS,
  /** Single rows of numbers without column names, as in a two-dimensional NumPy array. */
  UNNAMED_ROWS,
  /** Unnamed channels over time, such as an ECG in a NumPy array. */
  SIGNALS,
  /** Pictures, and other arrays that have a height. */
  IMAGES;

  /**
   * Derives the kind from the shape of one sample. The columns of a row count as its channels, so a
   * single row has height and width 1.
   */
  public static DataKind of(int height, int width, boolean hasColumnNames) {
    if (height > 1) {
      return IMAGES;
    }
    if (width > 1) {
      return hasColumnNames ? WINDOWS : SIGNALS;
    }
    return hasColumnNames ? TABLE : UNNAMED_ROWS;
  }

  public boolean hasColumnNames() {
    return this == TABLE || this == WINDOWS;
  }

  /** Whether each sample is a single row, with or without column names. */
  public boolean isOneRow() {
    return this == TABLE || this == UNNAMED_ROWS;
  }

  /** Says how an owner tells Coppice which of such samples belong to one person. */
  public String howToGroup() {
    return switch (this) {
      case TABLE, WINDOWS -> "If a column identifies people, add 'together: COLUMN' to data.yaml.";
      case UNNAMED_ROWS ->
          "To group them, save them as a CSV file with a column that identifies people, and add 'together: COLUMN' to data.yaml.";
      case SIGNALS ->
          "To group them, save them as a CSV file with a row for each time step and a column that identifies people. Then add 'window: STEPS' and 'together: COLUMN' to data.yaml.";
      case IMAGES ->
          "To group them, save them as image files whose names begin with a number for the person, such as P007_1.png and P007_2.png.";
    };
  }

  /** What readers of sums may reconstruct, as a plural noun. */
  public String exposed() {
    return hasColumnNames() ? "rows" : noun();
  }

  /** The plural noun for the samples in messages. */
  public String noun() {
    return this == IMAGES ? "images" : "samples";
  }
}
