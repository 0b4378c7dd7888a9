package io.coppice.run;

/** Collects the mistakes in a definition. */
public interface Problems {

  /**
   * Records a {@link Problem} unless a condition holds.
   *
   * @param setting the setting that the user should change
   * @param sentence a format string that says what is wrong, and what would be right
   */
  void expect(boolean holds, Setting<?> setting, String sentence, Object... arguments);
}
