package io.coppice.consent;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.datatype.jdk8.Jdk8Module;
import io.coppice.learning.data.DataFormatException;
import io.coppice.learning.data.Dataset;
import io.coppice.learning.data.table.ValidationSplit;
import io.coppice.run.RunDefinition;
import io.coppice.schemas.ContentDigest;
import java.nio.ByteBuffer;
import java.util.Optional;

/** Keeps a partner's {@link ValidationSplit}, so that all runs hold out the same rows. */
final class SplitStore {

  static final String FILE = "held-out.json";

  private static final ObjectMapper JSON =
      new ObjectMapper()
          .registerModule(new Jdk8Module())
          .enable(DeserializationFeature.FAIL_ON_MISSING_CREATOR_PROPERTIES);

  private SplitStore() {}

  /**
   * The rule for a run. It is on the disk before the run can use it.
   *
   * @param table as it was read
   * @throws DataFormatException if the file is damaged
   */
  static ValidationSplit ruleFor(RunDefinition run, PartnerHome home, Dataset table) {
    Optional<ValidationSplit> stored = read(home);
    ValidationSplit rule = stored.orElseGet(() -> ValidationSplit.of(secret(home), table));
    if (!run.hasDifferentialPrivacy()) {
      // A stored rule may have held rows out by their hash, so it keeps to that.
      rule = rule.fittedTo(table, stored.isEmpty());
    }
    if (!stored.equals(Optional.of(rule))) {
      home.write(FILE, JSON.valueToTree(rule) + "\n");
    }
    return run.hasDifferentialPrivacy() ? rule.withUsualShare() : rule;
  }

  /** It follows from the partner's key, so a lost file leaves most rows where they were. */
  private static long secret(PartnerHome home) {
    return ContentDigest.ofValues("HeldOut", ByteBuffer.wrap(home.key().getPrivate().getEncoded()))
        .getLong();
  }

  private static Optional<ValidationSplit> read(PartnerHome home) {
    String json = String.join("", home.lines(FILE));
    try {
      return json.isEmpty()
          ? Optional.empty()
          : Optional.ofNullable(JSON.readValue(json, ValidationSplit.class));
    } catch (JsonProcessingException e) {
      throw new DataFormatException(
          e,
          "%s is damaged. Restore it, or delete it; then validation may use rows that earlier runs have trained on.",
          home.file(FILE));
    }
  }
}
