package io.coppice.consent;

import static io.coppice.common.Preconditions.checkArgument;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.core.util.DefaultIndenter;
import com.fasterxml.jackson.core.util.DefaultPrettyPrinter;
import io.coppice.common.user.UserError;
import io.coppice.consent.PartnerSets.Word;
import io.coppice.protocol.Role;
import io.coppice.schemas.Partner;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * The answers about other members that an owner gives in advance, as a file for unattended devices.
 * It counts as the owner's own word, so it must come from somebody who has compared the keys'
 * fingerprints. Immutable.
 *
 * @param members the one set of partners and keepers without data that the owner trains with
 * @param keepers the names of the members whose keepers the owner relies on; may be empty
 * @param former the verified keys of members who have left, or have a new key
 */
public record PartnerList(List<Partner> members, List<String> keepers, List<Partner> former) {

  /**
   * @throws IllegalArgumentException if the lists contradict each other
   */
  public PartnerList {
    members = members.stream().sorted().toList();
    keepers = keepers.stream().sorted().distinct().toList();
    former = List.copyOf(former);
    List<String> names = members.stream().map(Partner::getName).distinct().toList();
    checkArgument(names.size() == members.size(), "A member has two keys.");
    checkArgument(Collections.disjoint(members, former), "A member is also a former one.");
    for (String keeper : keepers) {
      checkArgument(names.contains(keeper), "The keeper %s is not among the members.", keeper);
    }
  }

  /**
   * Lists members that the owner has agreed to.
   *
   * @param keepers their names; empty for those that the owner relies on, or else the keepers
   *     without data
   * @throws IllegalArgumentException if a keeper is not a member
   */
  public static PartnerList of(
      PartnerSets sets, Set<Partner> members, Optional<List<String>> keepers) {
    Set<Partner> usual =
        sets.newestKeepers().filter(members::containsAll).orElse(Role.KEEPER_ONLY.among(members));
    return new PartnerList(
        List.copyOf(members),
        keepers.orElse(usual.stream().map(Partner::getName).toList()),
        sets.known().distinct().filter(key -> !members.contains(key)).toList());
  }

  /**
   * Reads a file. It is JSON, so that a half-copied file cannot pass for a list of fewer members.
   *
   * @return empty if the file does not exist
   * @throws UserError if it cannot be read, is no such list, or needs a newer Coppice
   */
  public static Optional<PartnerList> read(Path file) {
    try {
      return Optional.of(StoredJson.parse(file, text(file), PartnerList.class));
    } catch (NoSuchFileException e) {
      return Optional.empty();
    } catch (JsonProcessingException e) {
      throw UserError.badInput(
          e,
          "%s is no complete list of partners; 'coppice join --write-partners' writes one.",
          file);
    } catch (IOException e) {
      throw UserError.badInput(e, "%s cannot be read: %s.", file, e.getMessage());
    }
  }

  /** Editors on Windows may add a byte order mark, or save UTF-16. Jackson detects both. */
  private static String text(Path file) throws IOException {
    return StoredJson.JSON.readTree(Files.readAllBytes(file)).toString();
  }

  public void write(Path file) throws IOException {
    String text =
        StoredJson.JSON
            .writer(new DefaultPrettyPrinter().withArrayIndenter(new DefaultIndenter()))
            .writeValueAsString(this);
    UserError.writing("The list", file, part -> Files.writeString(part, text + "\n"));
  }

  /** Why the list cannot answer for a partner, as a clause; empty if it can. */
  Optional<String> obstacle(Partner self, PartnerSets sets) {
    Set<Partner> all = Set.copyOf(members);
    Set<Partner> retired = sets.retired(all);
    // A yes outweighs a no, unless that came after another list had superseded the yes.
    PartnerSets binding = sets.isAgreed(all) ? sets.sinceSuperseded(Word.YES, all) : sets;
    if (!all.contains(self)) {
      return Optional.of("it does not list " + self.getName() + " with this machine's key");
    } else if (!retired.isEmpty()) {
      return Optional.of("it lists replaced or withdrawn keys of " + PartnerSets.names(retired));
    } else if (binding.hasDeclined(Role.PARTNER.among(all)) || binding.wasPassedOver(all)) {
      return Optional.of("you have said no to these partners");
    }
    return Optional.empty();
  }

  /**
   * Returns the state with the list's answers, as far as the owner has not refused them.
   *
   * @param leastQuorum the lowest quorum that the owner accepts in advance
   */
  ConsentState applyTo(ConsentState before, Partner self, int leastQuorum) {
    Set<Partner> all = Set.copyOf(members);
    if (!all.contains(self)) {
      return before;
    }
    boolean answers = obstacle(self, before.sets()).isEmpty();
    ConsentState state = before;
    for (Partner key : former) {
      // A former key must be known before its successor, so that it counts as replaced.
      state = answers && !state.knows(key) ? state.with(Word.KNOWN, Set.of(key)) : state;
      // This holds even if the operator hides the withdrawal.
      state =
          state.sets().retired(Set.of(key)).isEmpty() ? state.with(Word.GONE, Set.of(key)) : state;
    }
    if (!answers) {
      return state;
    }
    state = state.with(state.sets().superseding()).with(Word.YES, all);
    Set<Partner> trusted =
        all.stream()
            .filter(member -> keepers.contains(member.getName()))
            .collect(Collectors.toSet());
    PartnerSets sets = state.sets();
    if (!trusted.isEmpty()
        && !sets.sinceSuperseded(Word.RELY, trusted).wasPassedOver(trusted)
        && sets.toKeepers(trusted, true)
            .orElse(!sets.hasDistrusted(trusted) && !sets.wasPassedOver(trusted))) {
      state = state.with(Word.RELY, trusted);
    }
    return sets.wasPassedOver(all)
        ? state
        : state.with(state.terms().quorums().inAdvance(all, leastQuorum));
  }
}
