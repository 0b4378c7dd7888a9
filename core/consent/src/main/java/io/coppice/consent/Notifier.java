package io.coppice.consent;

import io.coppice.common.Diagnostic;
import java.util.function.Consumer;

/** Tells the owner of the data what happens. Messages are formatted as in {@link Diagnostic}. */
@FunctionalInterface
public interface Notifier extends Consumer<Diagnostic> {

  default void info(String format, Object... arguments) {
    accept(Diagnostic.info(format, arguments));
  }

  default void warning(String code, String format, Object... arguments) {
    accept(Diagnostic.warning(code, format, arguments));
  }
}
