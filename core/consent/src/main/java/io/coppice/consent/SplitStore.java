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

  static final String FILE = "held-out.json";

  private SplitStore() {}

  /**
   * The rule for a run. It is on the disk before the run can use it.
   *
   * @param table before preprocessing
   * @throws DataFormatException if the file is damaged
   */
  static ValidationSplit ruleFor(TrainingPlan run, PartnerHome home, Dataset table) {
    Optional<ValidationSplit> stored =
        home.readJson(
            FILE,
            ValidationSplit.class,
            "validation may use rows that earlier runs have trained on");
    ValidationSplit rule = stored.orElseGet(() -> ValidationSplit.of(secret(home), table));
    if (!run.hasDifferentialPrivacy()) {
      // Only a new rule may split by time, because a stored one may already have split by hash.
      rule = rule.fittedTo(table, stored.isEmpty());
    }
    if (!stored.equals(Optional.of(rule))) {
      home.writeJson(FILE, rule);
    }
    return run.hasDifferentialPrivacy() ? rule.withDefaultShare() : rule;
  }

  /**
   * The split's secret. It is derived from the partner's key, so that a lost file changes the split
   * little.
   */
  private static long secret(PartnerHome home) {
    return ContentDigest.ofValues("HeldOut", ByteBuffer.wrap(home.key().getPrivate().getEncoded()))
        .getLong();
  }
}
