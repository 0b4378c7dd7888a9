package io.coppice.data.table;

import io.coppice.common.user.DataFormatException;
import java.nio.file.Path;

/** A table is unusable, because all its rows are marked as deleted. */
public final class AllRowsErasedException extends DataFormatException {

  AllRowsErasedException(Path file) {
    super("All rows of %s are marked as deleted.", file);
  }
}
