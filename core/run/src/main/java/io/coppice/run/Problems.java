package io.coppice.run;

/** Collects the mistakes in a definition. */
public interface Problems {

  /**
   * Notes a {@link Problem} unless a condition holds.
   *
   * @param key the setting to change
   * @param sentence a format: what is wrong, and what would be right
   */
  void expect(boolean holds, String key, String sentence, Object... arguments);
}
