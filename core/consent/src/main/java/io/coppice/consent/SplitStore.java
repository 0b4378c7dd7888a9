package io.coppice.consent;

import io.coppice.common.user.DataFormatException;
import io.coppice.data.Dataset;
import io.coppice.data.partition.ValidationSplit;
import io.coppice.run.TrainingPlan;
import io.coppice.schemas.ContentDigest;
import java.nio.ByteBuffer;
import java.util.Optional;

/** Keeps a partner's {@link ValidationSplit}, so that all runs hold out the same rows. */
final class SplitStore {

  private SplitStore() {}

  /**
   * Returns the train/validation split for a run. It is stored first, so that a crash cannot change
   * which rows are held out.
   *
   * @param table the rows before preprocessing
   * @throws DataFormatException if the stored split is damaged
   */
  static ValidationSplit ruleFor(TrainingPlan run, PartnerHome home, Dataset table) {
    Optional<ValidationSplit> stored =
        home.readJson(
            PartnerFiles.SPLIT,
            ValidationSplit.class,
            "validation may use rows that earlier runs have trained on");
    ValidationSplit rule = stored.orElseGet(() -> ValidationSplit.of(secret(home), table));
    if (!run.hasDifferentialPrivacy()) {
      // Only a new split may hold out rows by time. A stored one may have chosen them by hash, and
      // switching would validate on rows that were used for training.
      rule = rule.fittedTo(table, stored.isEmpty());
    }
    if (!stored.equals(Optional.of(rule))) {
      home.writeJson(PartnerFiles.SPLIT, rule);
    }
    return run.hasDifferentialPrivacy() ? rule.withDefaultShare() : rule;
  }

  /**
   * Returns the secret seed of the hash that selects held-out rows. It is derived from the
   * partner's private key, so that nearly the same split is recreated if the file is lost.
   */
  private static long secret(PartnerHome home) {
    return ContentDigest.ofValues("HeldOut", ByteBuffer.wrap(home.key().getPrivate().getEncoded()))
        .getLong();
  }
}
