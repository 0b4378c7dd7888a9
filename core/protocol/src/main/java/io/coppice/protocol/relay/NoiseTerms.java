package io.coppice.protocol.relay;

import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * What a partner tells the operator about differential privacy, so that {@code run start} can
 * choose an epsilon and keepers that all partners accept. It follows from the owner's answers and
 * from public runs, never from the data. Partners enforce their terms themselves.
 *
 * @param limit the privacy budget: the epsilon of all runs together; infinite for no limit
 * @param spent the privacy loss so far, as mu squared (see {@code GaussianAccountant}), that counts
 *     against the limit of each person, new ones included
 * @param isPerPerson whether further runs count only for the people who are in them
 * @param runsKeeper whether the partner is willing to run a keeper
 */
public record NoiseTerms(
    Need need,
    double limit,
    double spent,
    boolean isPerPerson,
    boolean runsKeeper,
    Set<Remark> remarks) {

  /** The privacy budget, as epsilon, of an owner who has not chosen one. */
  public static final int DEFAULT_LIMIT = 8;

  /** Whether runs need differential privacy. */
  public enum Need {
    REQUIRED,
    OPTIONAL,
    /** The owner has not answered yet. That counts as required. */
    UNANSWERED
  }

  /** Why the partner would stay out of some runs. */
  public enum Remark {
    /** Nothing groups its samples by person, and its owner has not said that none need it. */
    LACKS_PEOPLE,
    /** Its own training loop cannot have differential privacy. */
    OWN_LOOP,
    /** An upgrade has ended its owner's trust in the operator. */
    TRUST_ENDED
  }

  /** Parses the result of {@link #text}; empty for any other text. It skips unknown remarks. */
  public static Optional<NoiseTerms> parse(String text) {
    String number = "\\d{1,9}\\.\\d+";
    if (!text.matches(
        "(REQUIRED|OPTIONAL|UNANSWERED) (Infinity|%1$s) %1$s( true| false){2}( [A-Z_,]{0,200})?"
            .formatted(number))) {
      return Optional.empty();
    }
    String[] words = text.split(" ");
    List<String> remarks = List.of(words[words.length - 1].split(","));
    return Optional.of(
        new NoiseTerms(
            Need.valueOf(words[0]),
            Double.parseDouble(words[1]),
            Double.parseDouble(words[2]),
            Boolean.parseBoolean(words[3]),
            Boolean.parseBoolean(words[4]),
            Stream.of(Remark.values())
                .filter(remark -> remarks.contains(remark.name()))
                .collect(Collectors.toSet())));
  }

  /** Returns the same terms with another privacy loss, as mu squared. */
  public NoiseTerms withSpent(double other) {
    return new NoiseTerms(need, limit, other, isPerPerson, runsKeeper, remarks);
  }

  public String text() {
    return (withoutRemarks() + " " + remarkNames()).strip();
  }

  String remarkNames() {
    return remarks.stream().sorted().map(Remark::name).collect(Collectors.joining(","));
  }

  String withoutRemarks() {
    return String.format(
        Locale.ROOT, "%s %.6f %.12f %s %s", need, limit, spent, isPerPerson, runsKeeper);
  }
}
