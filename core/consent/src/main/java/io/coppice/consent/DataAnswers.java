package io.coppice.consent;

import io.coppice.consent.DataUse.Reader;
import io.coppice.data.Dataset;
import io.coppice.data.table.Column;
import io.coppice.data.table.TableSamples;
import io.coppice.schemas.ContentDigest;
import io.coppice.schemas.Digests;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;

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

  record Grant(Permission permission, DataUse use) {}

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

  /** Call it before any run can use the data, and before their kind is stored. */
  void note(Dataset data) {
    Optional<TableSamples> rows = TableSamples.of(data);
    DataUse use =
        new DataUse(Reader.COPPICE, Optional.of(data.kind()), rows.map(this::identify).orElse(""));
    // A table's agreed schema fixes its grouping. Images have no schema, so they keep theirs here.
    // Otherwise one person's files could stop the partner, and others would see that.
    boolean staysGrouped =
        rows.isEmpty()
            && home.hasConsented()
            && present().filter(before -> before.use.equals(use) && before.isGrouped).isPresent();
    note(use, staysGrouped || data.personColumn().isPresent());
  }

  void note(DataUse use, boolean isGrouped) {
    Optional<Present> before = present();
    if (before.filter(same -> same.use.equals(use) && same.isGrouped == isGrouped).isPresent()) {
      return;
    }
    boolean isEarlierUse = before.isEmpty() && new EarlierConsent(home).passOn(use);
    if (!isEarlierUse) {
      home.openNoiseQuestion();
    }
    home.writeJson(PartnerFiles.DATA_USE, new Present(use, isGrouped, isEarlierUse));
  }

  /**
   * An export may add or drop any columns. Only if most are new, and most former ones are gone, it
   * is another table.
   */
  private String identify(TableSamples rows) {
    List<String> now = rows.table().allColumns().stream().map(Column::title).sorted().toList();
    List<String> first =
        home.read(PartnerFiles.TABLE_TITLES, Titles.class).map(Titles::titles).orElse(List.of());
    long common = now.stream().filter(new HashSet<>(first)::contains).count();
    if (2 * common <= Math.min(now.size(), first.size())) {
      first = now;
      home.writeJson(PartnerFiles.TABLE_TITLES, new Titles(first));
    }
    return Digests.hex(ContentDigest.ofValues("Table", first));
  }

  public boolean allows(Permission permission, DataUse use) {
    return grants().contains(new Grant(permission, use));
  }

  public void allow(Permission permission, DataUse use) {
    Set<Grant> all = new LinkedHashSet<>(grants());
    if (all.add(new Grant(permission, use))) {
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
