package io.coppice.consent;

import io.coppice.consent.DataUse.Reader;
import io.coppice.data.Dataset;
import io.coppice.data.table.AgreedSchema;
import io.coppice.data.table.Column;
import io.coppice.data.table.TableSamples;
import io.coppice.schemas.ContentDigest;
import io.coppice.schemas.Digests;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.IntStream;

/**
 * Stores which data a partner uses, and the answers that hold only for one {@link DataUse}. The
 * running partner writes the first, so that its owner can answer from a process that reads no data.
 */
public record DataAnswers(PartnerHome home) {

  /** What an owner can allow for one use. */
  public enum Permission {
    /** Runs need no differential privacy. */
    NO_NOISE,
    /** With differential privacy, each sample counts as a person. */
    ONE_PER_PERSON,
    /** The owner's own loop may train, which includes {@link #NO_NOISE}. */
    OWN_LOOP
  }

  /**
   * @param optionAt the data's path, if an option of a start has given the permission
   */
  record Grant(Permission permission, DataUse use, Optional<String> optionAt) {}

  record Grants(List<Grant> grants) {}

  /**
   * @param isGrouped whether the data say which samples belong to one person
   * @param predatesQuestions whether an earlier version, which asked less, has used these data
   */
  record Present(DataUse use, boolean isGrouped, boolean predatesQuestions) {}

  /** The titles that the newest table had in its first export. */
  record Titles(List<String> titles) {}

  /** The data as they were last read; empty for a keeper without data, and before any reading. */
  public Optional<DataUse> use() {
    return present().map(Present::use);
  }

  private Optional<Present> present() {
    return home.read(PartnerFiles.DATA_USE, Present.class);
  }

  /**
   * Call it before any run can use the data, and before their kind is stored.
   *
   * @param isExport false if the owner has named another path, or has deleted the agreed schema
   */
  void note(Dataset data, boolean isExport) {
    Optional<TableSamples> rows = TableSamples.of(data);
    List<String> earlier = titles();
    String table = rows.map(found -> identify(found, isExport)).orElse("");
    DataUse use = new DataUse(Reader.COPPICE, Optional.of(data.kind()), table);
    boolean hasColumn = data.personColumn().isPresent();
    // Only the owner removes a table's column. No later export ends the grouping, because one
    // person's samples could otherwise stop the partner, and others would see that.
    boolean staysGrouped =
        isExport
            && (hasColumn || rows.isEmpty())
            && home.hasConsented()
            && present().filter(before -> before.use.equals(use) && before.isGrouped).isPresent();
    boolean areMostNamed =
        hasColumn
            && 2 * IntStream.range(0, data.size()).filter(data::isNamed).count() > data.size();
    note(use, staysGrouped || areMostNamed, !titles().equals(earlier));
  }

  void note(DataUse use, boolean isGrouped, boolean isOtherTable) {
    Optional<Present> before = present();
    Optional<Present> same = before.filter(earlier -> earlier.use.equals(use));
    if (same.filter(earlier -> earlier.isGrouped == isGrouped).isPresent()) {
      return;
    }
    boolean isEarlierUse =
        before.isEmpty()
            ? new EarlierConsent(home).passOn(use, isOtherTable)
            : isGrouped && same.filter(Present::predatesQuestions).isPresent();
    if (!isEarlierUse) {
      home.openNoiseQuestion();
    }
    home.writeJson(PartnerFiles.DATA_USE, new Present(use, isGrouped, isEarlierUse));
  }

  /**
   * An export may add or drop any columns, so it is another table only if it does both for half of
   * them. For a file that the owner has newly named, one of the two is enough.
   */
  private String identify(TableSamples rows, boolean isExport) {
    List<String> now = rows.table().allColumns().stream().map(Column::title).sorted().toList();
    List<String> first = titles();
    long common = now.stream().filter(new HashSet<>(first)::contains).count();
    int compared =
        isExport ? Math.min(now.size(), first.size()) : Math.max(now.size(), first.size());
    if (2 * common <= compared) {
      first = now;
      home.writeJson(PartnerFiles.TABLE_TITLES, new Titles(first));
    }
    return Digests.hex(ContentDigest.ofValues("Table", first));
  }

  private List<String> titles() {
    return home.read(PartnerFiles.TABLE_TITLES, Titles.class).map(Titles::titles).orElse(List.of());
  }

  /** Recognises a table that was agreed before any titles were stored. */
  void adopt(AgreedSchema schema) {
    if (titles().isEmpty()) {
      home.writeJson(
          PartnerFiles.TABLE_TITLES,
          new Titles(schema.columns().keySet().stream().sorted().toList()));
    }
  }

  public boolean allows(Permission permission, DataUse use) {
    return grants().stream().anyMatch(one -> one.permission == permission && one.use.equals(use));
  }

  public void allow(Permission permission, DataUse use) {
    add(new Grant(permission, use, Optional.empty()));
  }

  /**
   * Stores the permission of a start's option, unless that has answered for other data at the same
   * path. So an option that stays in a service's command does not cover whatever comes there.
   *
   * @return whether the use has the permission now
   */
  public boolean allowByOption(Permission permission, DataUse use) {
    Optional<String> path = home.data().filter(_ -> use.files().isPresent()).map(Path::toString);
    boolean isLeftOver =
        path.isPresent()
            && grants().stream()
                .anyMatch(one -> one.permission == permission && one.optionAt.equals(path));
    if (!isLeftOver) {
      add(new Grant(permission, use, path));
    }
    return allows(permission, use);
  }

  private void add(Grant grant) {
    Set<Grant> all = new LinkedHashSet<>(grants());
    if (all.add(grant)) {
      store(List.copyOf(all));
    }
  }

  /** Takes back a permission for all uses. */
  void revoke(Permission permission) {
    List<Grant> left = grants().stream().filter(grant -> grant.permission != permission).toList();
    if (!left.equals(grants())) {
      store(left);
    }
  }

  private List<Grant> grants() {
    return home.read(PartnerFiles.DATA_ANSWERS, Grants.class).map(Grants::grants).orElse(List.of());
  }

  private void store(List<Grant> grants) {
    home.writeJson(PartnerFiles.DATA_ANSWERS, new Grants(grants));
  }

  boolean waivesNoise(DataUse use) {
    return allows(use.reader() == Reader.OWN_LOOP ? Permission.OWN_LOOP : Permission.NO_NOISE, use);
  }

  /** Whether differential privacy would count each sample as a person without the owner's word. */
  public boolean lacksPeople() {
    return present()
            .filter(now -> !now.isGrouped && now.use.reader() != Reader.OWN_LOOP)
            .filter(now -> !allows(Permission.ONE_PER_PERSON, now.use))
            .isPresent()
        && !home.describesNoPeople();
  }

  boolean predateQuestions() {
    return present().filter(Present::predatesQuestions).isPresent();
  }
}
