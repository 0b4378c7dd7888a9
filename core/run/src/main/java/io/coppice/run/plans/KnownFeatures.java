package io.coppice.run.plans;

import io.coppice.common.Diagnostic;
import io.coppice.common.Failures;
import io.coppice.engine.nn.Architecture;
import io.coppice.protocol.RunDefinition;
import io.coppice.protocol.log.RefusedRun;
import io.coppice.run.Algorithm;
import io.coppice.run.ImportedNetwork;
import io.coppice.run.Setting;
import io.coppice.run.SettingType;
import io.coppice.run.algorithm.solve.Solve;
import io.coppice.run.policy.MaskPolicy;
import io.coppice.run.policy.UnitPruning;
import io.coppice.run.settings.Settings;
import io.coppice.schemas.NewerRecordException;
import io.coppice.schemas.NewerSchema;
import io.coppice.schemas.NewerSchema.Addition;
import io.coppice.schemas.RecordCopies;
import io.coppice.schemas.ReleasedSchemas;
import io.coppice.schemas.TrainingRun;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.apache.avro.Schema;
import org.apache.avro.message.RawMessageEncoder;
import org.apache.avro.specific.SpecificData;

/**
 * What one version of Coppice knows of a run's definition. A run that uses more needs a newer one.
 *
 * @param schema that version's schema of a definition
 * @param names the algorithms, built-in networks and policies that it has, the most useful first
 */
public record KnownFeatures(Schema schema, Map<Setting<String>, List<String>> names) {

  /** These options take precedence over {@code --set}. */
  private static final Map<Setting<?>, String> OPTIONS =
      Map.of(Settings.NETWORK, "--model ", Settings.POLICY, "--pruning ");

  private static final KnownFeatures INSTALLED =
      new KnownFeatures(
          TrainingRun.getClassSchema(),
          Map.of(
              Settings.ALGORITHM, Algorithm.all().stream().map(Algorithm::name).toList(),
              Settings.NETWORK, Architecture.networks(),
              Settings.POLICY, MaskPolicy.all().stream().map(MaskPolicy::name).toList()));

  /** What the first released version knows. Partners may still have it, so never add to this. */
  public static KnownFeatures ofFirstVersion() {
    return new KnownFeatures(
        ReleasedSchemas.firstRun(),
        Map.of(
            Settings.ALGORITHM,
            words("fedavg-table dpsgd-table solve fedavg dpsgd histograms"),
            Settings.NETWORK,
            words(
                "tiny lenet5 conv1d tabular shallow mlp logistic medium conv2 conv2-paper conv4"
                    + " resnet18 vgg11 vgg11-paper"),
            Settings.POLICY,
            words("probe magnitude units surgeon prunefl none")));
  }

  private static List<String> words(String text) {
    return List.of(text.split(" "));
  }

  /** Refuses a run whose algorithm, network or policy is not installed. */
  public static Optional<RefusedRun> refusal(RunDefinition run) {
    return INSTALLED
        .unknownNames(run.definition())
        .findFirst()
        .map(
            name ->
                new NewerRecordException(List.of(name)).sentence(run.id())
                    + (name.field().equals(Settings.NETWORK.field())
                        ? ""
                        : " If that is a plug-in, add its jar to COPPICE_CLASSPATH."))
        .map(sentence -> new RefusedRun(run.id(), run.since(), sentence));
  }

  /** Throws a run's {@link #refusal}, if it has one. */
  public static void require(RunDefinition run) {
    Failures.throwIf(refusal(run), RefusedRun::error);
  }

  /**
   * For the operator: each reason why partners with this version cannot take part in a run.
   *
   * @param fits whether the run can also be planned with a {@code KEY=VALUE}
   */
  public List<Diagnostic> warnings(TrainingRun run, Predicate<String> fits) {
    return usedBeyond(run).stream().map(used -> warning(used, run, fits)).distinct().toList();
  }

  private Diagnostic warning(Addition used, TrainingRun run, Predicate<String> fits) {
    if (isOfShape(used)) {
      return warningOfShape(run, fits);
    }
    Optional<Setting<?>> setting = setting(used);
    Optional<String> option =
        setting.flatMap(
            own ->
                knownValues(own, used, run)
                    .filter(value -> fits.test(own.key() + "=" + value))
                    .findFirst()
                    .map(value -> OPTIONS.getOrDefault(own, "--set " + own.key() + "=") + value));
    return warning(
        setting.map(Setting::key).orElse(used.field())
            + used.value().map(value -> " " + SettingType.word(value)).orElse(""),
        option.map("use %s instead"::formatted).orElse("wait until they have"));
  }

  /** Whether a field has no setting of its own, but follows from making a network fit a limit. */
  static boolean isOfShape(Addition used) {
    return used.field().equals("model.graph")
        || Stream.of(Settings.WIDTHS, Settings.GIVEN_WIDTHS, Settings.NORMALISED)
            .anyMatch(setting -> setting.field().equals(used.field()));
  }

  private Diagnostic warningOfShape(TrainingRun run, Predicate<String> fits) {
    if (Settings.isSlim(run)) {
      return warning(
          new Addition(Settings.NETWORK.field(), Optional.of(Architecture.SLIM)), run, fits);
    }
    if (!ImportedNetwork.hasLayers(run)) {
      return warning(
          "the graph of a script's network",
          "leave out the size limit, and the example= of coppice.save");
    }
    return warning(
        "a narrowed network",
        run.getModel() != null && run.getModel().getFrom() != null
            ? "leave out --from"
            : fits.test(Settings.POLICY + "=" + UnitPruning.NAME)
                ? "use --pruning %s instead".formatted(UnitPruning.NAME)
                : "wait until they have");
  }

  /** Like {@link #warnings}, for the earlier runs of a series, which partners verify, too. */
  public Optional<Diagnostic> warningOfSeries(
      RunDefinition run, List<? extends RunDefinition> all) {
    List<String> series =
        run.lineage(Stream.concat(all.stream(), Stream.of(run)).toList()).stream().skip(1).toList();
    return all.stream()
        .filter(earlier -> series.contains(earlier.id()))
        .filter(earlier -> !usedBeyond(earlier.definition()).isEmpty())
        .findFirst()
        .map(earlier -> warning("the model of run " + earlier.id(), "leave out --from"));
  }

  private static Diagnostic warning(String feature, String remedy) {
    return Diagnostic.warning(
        "needs-newer-partners",
        "This run needs a newer Coppice than the first version at every partner, because it uses %s. To include partners who have not upgraded, %s.",
        feature,
        remedy);
  }

  private List<Addition> usedBeyond(TrainingRun run) {
    try {
      var bytes =
          new RawMessageEncoder<TrainingRun>(run.getSpecificData(), run.getSchema()).encode(run);
      List<Addition> fields = new NewerSchema(run.getSchema(), schema).usedBy(bytes);
      return Stream.concat(
              unknownNames(run).filter(name -> needsUpgrade(run, name)), fields.stream())
          .toList();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /**
   * Agents of an open run only read the masks, unless the policy decides which sums they send. A
   * plug-in needs its jar instead.
   */
  private static boolean needsUpgrade(TrainingRun run, Addition name) {
    if (name.field().equals(Settings.POLICY.field())) {
      boolean solves = Settings.ALGORITHM.is(run, Solve.NAME);
      return (run.getPrivacy() != null || solves)
          && MaskPolicy.find(run).stream().allMatch(KnownFeatures::isOwn);
    }
    return name.field().equals(Settings.NETWORK.field())
        || name.value().flatMap(Algorithm::find).stream().allMatch(KnownFeatures::isOwn);
  }

  private static boolean isOwn(Object provider) {
    return Objects.equals(
        provider.getClass().getProtectionDomain().getCodeSource(),
        KnownFeatures.class.getProtectionDomain().getCodeSource());
  }

  /** An imported network has a name of its own, and a run without a network has none. */
  private Stream<Addition> unknownNames(TrainingRun run) {
    boolean namesNetwork =
        ImportedNetwork.isBuiltIn(run)
            && (run.getAlgorithm() == null
                || Algorithm.find(run.getAlgorithm()).filter(Algorithm::trainsNetwork).isPresent());
    return Stream.of(Settings.ALGORITHM, Settings.NETWORK, Settings.POLICY)
        .filter(setting -> namesNetwork || !setting.equals(Settings.NETWORK))
        .flatMap(
            setting ->
                setting.text(run).filter(name -> !names.get(setting).contains(name)).stream()
                    .map(name -> new Addition(setting.field(), Optional.of(name))));
  }

  /** The setting with which users can avoid an addition. */
  static Optional<Setting<?>> setting(Addition used) {
    return Settings.ALL.stream().filter(one -> one.field().equals(used.field())).findFirst();
  }

  /** The values that avoid an addition. An added field's default is the earlier behaviour. */
  private Stream<String> knownValues(Setting<?> setting, Addition used, TrainingRun run) {
    if (names.containsKey(setting)) {
      return names.get(setting).stream();
    }
    TrainingRun earlier = RecordCopies.of(run);
    Schema.Field field = field(used.value().isEmpty() ? run.getSchema() : schema, used.field());
    Schema type = withoutNull(field.schema());
    Stream<Object> values =
        used.value().isEmpty()
            ? Stream.of(field).map(SpecificData.get()::getDefaultValue)
            : type.getEnumSymbols().stream().map(name -> SpecificData.get().createEnum(name, type));
    return values.map(
        value -> {
          setting.set(earlier, value);
          return setting.text(earlier).orElse("none");
        });
  }

  private static Schema withoutNull(Schema type) {
    return type.isUnion() ? type.getTypes().getLast() : type;
  }

  private static Schema.Field field(Schema record, String path) {
    String[] parts = path.split("\\.", 2);
    Schema.Field field = record.getField(parts[0]);
    return parts.length == 1 ? field : field(withoutNull(field.schema()), parts[1]);
  }
}
