package io.coppice.run;

/** Collects the mistakes in a definition. */
public interface Problems {

  /**
   * Notes a {@link Problem} unless a condition holds.
   *
   * @param setting the one to change
   * @param sentence a format: what is wrong, and what would be right
   */
  void expect(boolean holds, Setting<?> setting, String sentence, Object... arguments);
}
