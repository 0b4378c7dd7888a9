package io.coppice.consent;

import io.coppice.protocol.definition.DefinitionRules;
import io.coppice.schemas.Partner;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;

/**
 * A data owner's answers on whether runs without differential privacy may continue while partners
 * are away. Comparing their sums can show the owner's update. Immutable.
 *
 * @param answers oldest first
 */
public record QuorumConsent(List<Answer> answers) {

  /** The quorum that stands for "all partners", however many there are. */
  public static final int ALL = Integer.MAX_VALUE;

  static final QuorumConsent NONE = new QuorumConsent(List.of());

  /** A yes also covers higher quorums of the same members, and a no also covers lower ones. */
  record Answer(Set<Partner> members, int quorum, boolean yes) {}

  /**
   * Parses the lowest quorum that an owner accepts: a number, or {@code all} for {@link #ALL}.
   *
   * @throws IllegalArgumentException for any other text, or a number below 3
   */
  public static int parse(String text) {
    if (text.equals("all")) {
      return ALL;
    }
    if (!text.matches("\\d{1,9}") || Integer.parseInt(text) < DefinitionRules.MIN_PARTNERS) {
      throw new IllegalArgumentException(
          "The quorum is '%s'; it must be 'all', or a number from %d on."
              .formatted(text, DefinitionRules.MIN_PARTNERS));
    }
    return Integer.parseInt(text);
  }

  /** Whether the owner accepts a quorum of these members; empty if it has not answered. */
  Optional<Boolean> to(Set<Partner> members, int quorum) {
    return answers.reversed().stream()
        .filter(answer -> answer.members.equals(members))
        .filter(answer -> answer.yes ? quorum >= answer.quorum : quorum <= answer.quorum)
        .findFirst()
        .map(Answer::yes);
  }

  QuorumConsent with(Set<Partner> members, int quorum, boolean yes) {
    return new QuorumConsent(
        Stream.concat(answers.stream(), Stream.of(new Answer(members, quorum, yes))).toList());
  }

  /** Takes back each yes to a quorum below {@code least}. That counts as a no. */
  QuorumConsent withoutBelow(int least) {
    QuorumConsent changed = this;
    for (Answer answer : answers) {
      if (changed.to(answer.members, least - 1).orElse(false)) {
        changed = changed.with(answer.members, least - 1, false);
      }
    }
    return changed;
  }

  /** Accepts a quorum for these members, unless the owner has answered that question. */
  QuorumConsent inAdvance(Set<Partner> members, int least) {
    return least == ALL || to(members, least).isPresent() ? this : with(members, least, true);
  }
}
