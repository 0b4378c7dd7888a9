package io.coppice.planner;

import io.coppice.common.model.Mask;
import io.coppice.common.user.UserError;
import io.coppice.data.DataSpec;
import io.coppice.data.Dataset;
import io.coppice.data.statistics.TableHistograms;
import io.coppice.protocol.Role;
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
 * The inputs of the {@link RunPlanner} other than the user's settings. Commands gather them, so
 * that the planner itself needs no access to the cluster.
 *
 * @param members the participating organisations ("partners"); empty if none were invited or
 *     simulated
 * @param histograms the column histograms of all agents' data; empty until the {@linkplain
 *     Plan#statistics statistics run} has finished
 * @param simulation how the data are partitioned, if one process simulates all agents
 */
public record Facts(
    Request request,
    Optional<Data> data,
    Optional<Members> members,
    Optional<Previous> previous,
    Optional<TableHistograms.Result> histograms,
    Optional<Simulation> simulation) {

  /**
   * The command for which a run is planned.
   *
   * @param today the date in UTC, on which the partners' signatures on their agents' keys must be
   *     valid
   * @param people the user's estimate of the number of people in all partners' data
   * @param command the arguments after {@code coppice}, so that an error can suggest a corrected
   *     command
   * @param withoutNoise the arguments to suggest for training without differential privacy. They
   *     may differ, because such a run cannot continue a differentially private one
   */
  public record Request(
      Purpose purpose,
      LocalDate today,
      Optional<Integer> people,
      List<String> command,
      List<String> withoutNoise) {}

  /**
   * The example data of the user who starts the run. A schema is represented as a table without
   * rows.
   *
   * @param own the samples, in the network's input shape (see {@link DataDefaults#shaped})
   * @param proposed the preprocessing derived from these samples
   */
  public record Data(Dataset own, DataSpec proposed) {}

  /**
   * The partners that were invited to train together.
   *
   * @param partners the partners and the keepers without data that have joined, sorted by name
   * @param agents the public keys of their agents, sorted by agent id
   * @param missing the names of the invited partners that have not joined yet
   * @param terms the differential privacy requirements that partners have reported, by partner name
   */
  public record Members(
      List<Partner> partners,
      List<TrustedKey> agents,
      List<String> missing,
      Map<String, NoiseTerms> terms) {
    /** The number of members with data. */
    int withData() {
      return Role.PARTNER.among(partners).size();
    }

    /** The names of the members that have not declined to run a keeper. */
    List<String> willingKeepers() {
      return names().stream()
          .filter(name -> !terms.containsKey(name) || terms.get(name).runsKeeper())
          .toList();
    }

    List<String> names() {
      return partners.stream().map(Partner::getName).toList();
    }
  }

  /**
   * The earlier runs on which retraining builds.
   *
   * @param latest the run whose settings are inherited. That holds even if its model is too poor to
   *     use, because privacy settings must carry over
   * @param source the run that supplies the initial weights. {@code link} names the round, and
   *     {@code mask} is the pruning mask after it
   * @param classes the classes in the newest data. New ones are added to the model, unless the user
   *     sets {@code data.classes}
   */
  public record Previous(
      TrainingPlan latest,
      TrainingPlan source,
      EarlierRound link,
      Mask mask,
      List<String> classes) {

    /** Returns the error for an earlier model that does not fit the new run. */
    public UserError misfit(IllegalArgumentException why) {
      return UserError.badInput(
          why,
          "The model of run %s does not fit (%s): start without --from.",
          source.id(),
          why.getMessage());
    }
  }

  /** Returns facts that hold only the purpose and today's date. */
  public static Facts of(Purpose purpose) {
    return of(purpose, Optional.empty(), List.of(), List.of());
  }

  /** Returns facts that hold only the {@link Request}. */
  public static Facts of(
      Purpose purpose, Optional<Integer> people, List<String> command, List<String> withoutNoise) {
    return new Facts(
        new Request(purpose, LocalDate.now(ZoneOffset.UTC), people, command, withoutNoise),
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
    return new Facts(request, Optional.of(known), members, previous, histograms, simulation);
  }

  public Facts with(Members known) {
    return new Facts(request, data, Optional.of(known), previous, histograms, simulation);
  }

  public Facts with(Previous known) {
    return new Facts(request, data, members, Optional.of(known), histograms, simulation);
  }

  public Facts with(TableHistograms.Result known) {
    return new Facts(request, data, members, previous, Optional.of(known), simulation);
  }

  public Facts with(Simulation known) {
    return new Facts(request, data, members, previous, histograms, Optional.of(known));
  }
}
