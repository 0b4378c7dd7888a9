package io.coppice.consent;

import io.coppice.common.Diagnostic;
import io.coppice.common.user.DataFormatException;
import io.coppice.common.user.UserError;
import io.coppice.data.Dataset;
import io.coppice.data.source.Datasets;
import io.coppice.data.table.AgreedSchema;
import io.coppice.data.table.Reading;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;

/**
 * Reads a partner's data with the file formats and column types that the owner consented to. It
 * stores this {@link AgreedSchema} in the partner's directory.
 */
record SchemaStore(PartnerHome home) {

  /** The code of the warning that the inferred schema could not be stored. */
  static final String UNSAVED = "schema-not-stored";

  /**
   * Reads the data. Until the owner consents, the schema is inferred on every read. Columns added
   * after the first training run need further consent.
   *
   * @throws DataFormatException if the data have mistakes, or do not fit the agreed schema
   */
  Dataset read(Path path) {
    Optional<AgreedSchema> before = home.hasConsented() ? stored() : Optional.empty();
    before.ifPresent(new DataAnswers(home)::adopt);
    boolean marksAdded = !ConsentStore.preprocessing(home).isFirstOpen();
    Optional<Reading> known =
        home.readJson(
            PartnerFiles.CELL_RULES,
            Reading.class,
            "budgets and histories may no longer recognise your rows");
    Reading reading = known.orElseGet(() -> hasEarlierRows() ? Reading.FIRST : Reading.SECOND);
    Dataset data = Datasets.openAs(path, before, reading);
    // A directory keeps the first reading only if the second would change its data.
    if (known.isEmpty()) {
      boolean differs = data.notes().stream().anyMatch(note -> note.code().equals(Reading.KEPT));
      home.subdirectory("");
      home.writeJson(PartnerFiles.CELL_RULES, differs ? Reading.FIRST : Reading.SECOND);
    }
    Optional<AgreedSchema> found = AgreedSchema.of(data, marksAdded);
    if (found.isEmpty()) {
      return data;
    }
    List<String> added = found.get().added();
    if (!added.equals(before.map(AgreedSchema::added).orElse(List.of()))) {
      // Read again, to mark the new columns as needing consent.
      data = Datasets.openAs(path, found, reading);
    }
    data = data.noting(before.flatMap(found.get()::shrinkageSince).stream().toList());
    if (!found.equals(before)) {
      data = data.noting(store(found.get()));
    }
    return added.isEmpty()
        ? data
        : data.noting(
            List.of(
                Diagnostic.warning(
                        "new-columns",
                        "These columns are new, so a run needs your consent to read them: %s. To allow that now, or if one identifies people, name it in data.yaml.",
                        Diagnostic.ITEMS)
                    .withItems(added)));
  }

  /** Whether a version that stored no reading has left hashes of rows, or a schema in force. */
  private boolean hasEarlierRows() {
    return Files.exists(home.file(PartnerFiles.SAMPLES))
        || Files.exists(home.file(PartnerFiles.BUDGET))
        || (home.hasConsented() && Files.exists(home.file(PartnerFiles.SCHEMA)));
  }

  /**
   * Stores the schema. A failure is only a warning, because an error would leave the previous data
   * in use, including rows and columns that the owner has since removed.
   */
  private List<Diagnostic> store(AgreedSchema schema) {
    try {
      home.subdirectory("");
      home.writeJson(PartnerFiles.SCHEMA, schema);
      return List.of();
    } catch (UserError e) {
      return List.of(
          Diagnostic.warning(UNSAVED, "%s Your newest data are in use anyway.", e.getMessage()));
    }
  }

  private Optional<AgreedSchema> stored() {
    return home.readJson(
        PartnerFiles.SCHEMA,
        AgreedSchema.class,
        "the schema is guessed again, and columns that you added later count as agreed");
  }
}
