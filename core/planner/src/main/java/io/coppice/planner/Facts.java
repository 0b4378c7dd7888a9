package io.coppice.planner;

import io.coppice.common.model.Mask;
import io.coppice.common.user.UserError;
import io.coppice.data.DataSpec;
import io.coppice.data.Dataset;
import io.coppice.data.statistics.TableHistograms;
import io.coppice.protocol.relay.NoiseTerms;
import io.coppice.run.TrainingPlan;
import io.coppice.schemas.EarlierRound;
import io.coppice.schemas.Partner;
import io.coppice.schemas.TrustedKey;
import java.time.LocalDate;
import java.time.ZoneOffset;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * What the {@link RunPlanner} knows besides the user's settings. Commands gather these facts, and
 * choose nothing themselves.
 *
 * @param members empty unless partners were invited to a host
 * @param histograms empty until the {@linkplain Plan#statistics statistics} have run
 * @param simulation empty unless one process plays all agents
 * @param rivalDensity in a comparison, PruneFL's final density if this run needs a density
 */
public record Facts(
    Request request,
    Optional<Data> data,
    Optional<Members> members,
    Optional<Previous> previous,
    Optional<TableHistograms.Result> histograms,
    Optional<Simulation> simulation,
    Optional<Double> rivalDensity) {

  /**
   * What the user asks for, and when.
   *
   * @param today in UTC; the partners' signatures on their agents' keys must be valid on this day
   * @param people in the data of all partners, roughly
   * @param command the words after {@code coppice}, so that a refusal can show them with a change
   * @param withoutNoise the command for a run without differential privacy, which cannot continue
   *     one with it
   */
  public record Request(
      Purpose purpose,
      LocalDate today,
      Optional<Integer> people,
      List<String> command,
      List<String> withoutNoise) {}

  /**
   * The operator's own samples. With a schema, they are a table without rows.
   *
   * @param own as the network takes them ({@link DataDefaults#shaped})
   * @param proposed the preprocessing that they suggest
   */
  public record Data(Dataset own, DataSpec proposed) {}

  /**
   * The partners of a coalition.
   *
   * @param partners those who have joined, sorted by name
   * @param agents theirs, sorted by id
   * @param missing the names of those who are only invited
   * @param terms their requirements for differential privacy, by name, as far as reported
   */
  public record Members(
      List<Partner> partners,
      List<TrustedKey> agents,
      List<String> missing,
      Map<String, NoiseTerms> terms) {
    List<String> names() {
      return partners.stream().map(Partner::getName).toList();
    }
  }

  /**
   * The earlier runs from which a run is retrained.
   *
   * @param latest gives the settings, even if its model is skipped: its privacy settings must carry
   *     over
   * @param source gives the initial model, which has {@code mask} after the round that {@code link}
   *     names
   * @param classes in the newest data; unknown ones are added, unless the user names all
   */
  public record Previous(
      TrainingPlan latest,
      TrainingPlan source,
      EarlierRound link,
      Mask mask,
      List<String> classes) {

    /** Says why the model cannot continue. */
    public UserError misfit(IllegalArgumentException why) {
      return UserError.badInput(
          why,
          "The model of run %s does not fit (%s): start without --from.",
          source.id(),
          why.getMessage());
    }
  }

  /** No facts yet, except the date. */
  public static Facts of(Purpose purpose) {
    return of(purpose, Optional.empty(), List.of(), List.of());
  }

  /** No facts yet, except the {@link Request}. */
  public static Facts of(
      Purpose purpose, Optional<Integer> people, List<String> command, List<String> withoutNoise) {
    return new Facts(
        new Request(purpose, LocalDate.now(ZoneOffset.UTC), people, command, withoutNoise),
        Optional.empty(),
        Optional.empty(),
        Optional.empty(),
        Optional.empty(),
        Optional.empty(),
        Optional.empty());
  }

  public Purpose purpose() {
    return request.purpose();
  }

  public Facts with(Data known) {
    return new Facts(
        request, Optional.of(known), members, previous, histograms, simulation, rivalDensity);
  }

  public Facts with(Members known) {
    return new Facts(
        request, data, Optional.of(known), previous, histograms, simulation, rivalDensity);
  }

  public Facts with(Previous known) {
    return new Facts(
        request, data, members, Optional.of(known), histograms, simulation, rivalDensity);
  }

  public Facts with(TableHistograms.Result known) {
    return new Facts(
        request, data, members, previous, Optional.of(known), simulation, rivalDensity);
  }

  public Facts with(Simulation known) {
    return new Facts(
        request, data, members, previous, histograms, Optional.of(known), rivalDensity);
  }

  public Facts withRivalDensity(double known) {
    return new Facts(request, data, members, previous, histograms, simulation, Optional.of(known));
  }
}
