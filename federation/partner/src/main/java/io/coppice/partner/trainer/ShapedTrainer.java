package io.coppice.partner.trainer;

import io.coppice.data.DataKind;
import java.util.Optional;

/** A trainer that can tell its kind of data, so that answers about other kinds do not count. */
public interface ShapedTrainer {

  /** Empty if the shape of a sample does not show it. */
  Optional<DataKind> kind();
}
