package io.coppice.data.source;

import static io.coppice.common.Figures.count;
import static io.coppice.common.Preconditions.format;

import io.coppice.common.Diagnostic;
import io.coppice.data.Notes;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** Counts the faults in many files by their kind, and names the first ones of each kind. */
final class Tally {

  private static final int NAMED = 5;

  private record Kind(String code, String sentence, String noun) {}

  private final Map<Kind, List<String>> places = new LinkedHashMap<>();

  /**
   * Records one fault at a location.
   *
   * @param sentence the warning without a full stop; its {@code %s} becomes a count with the noun,
   *     such as "3 photos"
   */
  void add(String code, String sentence, String noun, String place) {
    places.computeIfAbsent(new Kind(code, sentence, noun), _ -> new ArrayList<>()).add(place);
  }

  List<Diagnostic> notes() {
    Notes notes = new Notes();
    places.forEach(
        (kind, all) ->
            notes.warn(
                kind.code,
                "%s (%s%s).",
                format(kind.sentence, count(all.size(), kind.noun)),
                String.join("; ", all.subList(0, Math.min(NAMED, all.size()))),
                all.size() > NAMED ? "; ..." : ""));
    return notes.list();
  }
}
