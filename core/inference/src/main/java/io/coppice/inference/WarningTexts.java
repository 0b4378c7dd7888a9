package io.coppice.inference;

import io.coppice.common.Diagnostic;
import java.util.AbstractList;
import java.util.List;

/**
 * An immutable view of diagnostics as texts, because the components of {@link Prediction} are
 * stable API.
 */
final class WarningTexts extends AbstractList<String> {

  final List<Diagnostic> diagnostics;

  WarningTexts(List<Diagnostic> diagnostics) {
    this.diagnostics = List.copyOf(diagnostics);
  }

  /** Plain texts get the code {@code other}. */
  static WarningTexts of(List<String> texts) {
    return texts instanceof WarningTexts coded
        ? coded
        : new WarningTexts(texts.stream().map(text -> Diagnostic.warning("other", text)).toList());
  }

  @Override
  public String get(int index) {
    return diagnostics.get(index).text();
  }

  @Override
  public int size() {
    return diagnostics.size();
  }
}
