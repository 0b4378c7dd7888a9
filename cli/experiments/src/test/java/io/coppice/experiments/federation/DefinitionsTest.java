package io.coppice.experiments.federation;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.common.Diagnostic;
import io.coppice.data.Dataset;
import io.coppice.data.source.Datasets;
import io.coppice.data.source.Split;
import io.coppice.data.statistics.NoisyHistograms;
import io.coppice.data.statistics.StatisticsQuery;
import io.coppice.engine.model.Mask;
import io.coppice.planner.DataDefaults;
import io.coppice.planner.Facts;
import io.coppice.planner.LocalPartners;
import io.coppice.planner.Overrides;
import io.coppice.planner.Plan;
import io.coppice.planner.Purpose;
import io.coppice.planner.RunPlanner;
import io.coppice.run.Algorithm;
import io.coppice.run.LogData;
import io.coppice.run.RunDefinition;
import io.coppice.run.relay.NoiseTerms;
import io.coppice.run.settings.Settings;
import io.coppice.schemas.ContentDigest;
import io.coppice.schemas.Digests;
import io.coppice.schemas.EarlierRound;
import io.coppice.schemas.Signatures;
import io.coppice.schemas.TrainingRun;
import io.coppice.testing.Repository;
import java.awt.image.BufferedImage;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyPair;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.stream.Stream;
import javax.imageio.ImageIO;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Pins the definitions that users get by default. After changing a default on purpose, renew the
 * file with {@code -Dcoppice.write-docs}, and check that only the cases that you meant have
 * changed.
 */
class DefinitionsTest {

  private static final Path CASES =
      Repository.file("cli/experiments/src/test/resources/definitions.txt");
  private static final EarlierRound FROM = new EarlierRound("draft", 0, ByteBuffer.allocate(32));
  private static final KeyPair KEY = Signatures.newKeyPair();

  @TempDir private static Path directory;

  @BeforeAll
  static void writeData() throws IOException {
    table("small", 450, 2, 3, "");
    table("large", 2400, 2, 10, "");
    table("many-sites", 1500, 2, 12, "");
    table("two-sites", 450, 2, 2, "");
    table("four-classes", 1200, 4, 3, "");
    table("twelve-classes", 1200, 12, 3, "");
    table("number", 1200, 500, 3, "predict: number");
    table("windows", 1200, 2, 3, "window: 4");
    Random random = new Random(1);
    for (int i = 0; i < 60; i++) {
      BufferedImage image = new BufferedImage(32, 32, BufferedImage.TYPE_INT_RGB);
      image.setRGB(0, 0, 32, 32, random.ints(1024).toArray(), 0, 32);
      Path folder =
          Files.createDirectories(directory.resolve("images/kind-" + "abc".charAt(i % 3)));
      ImageIO.write(image, "png", folder.resolve(i + ".png").toFile());
    }
  }

  private static void table(String name, int rows, int labels, int sites, String options)
      throws IOException {
    Random random = new Random(1);
    StringBuilder text = new StringBuilder("weight,work,site,label\n");
    for (int i = 0; i < rows; i++) {
      text.append(
          "%s,%s,%s,%s\n"
              .formatted(
                  random.nextInt(9000) / 100.0,
                  "xyz".charAt(random.nextInt(3)),
                  (char) ('a' + i % sites),
                  Math.min(random.nextInt(labels), random.nextInt(labels))));
    }
    Path folder = Files.createDirectories(directory.resolve(name));
    Files.writeString(folder.resolve("data.yaml"), options);
    Files.writeString(folder.resolve("table.csv"), text);
  }

  @Test
  void defaultsAreAsRecorded() throws IOException {
    List<String> lines =
        Files.readAllLines(CASES).stream()
            .map(line -> line.startsWith("#") ? line : replayed(line.split(" => ")[0]))
            .toList();
    if (System.getProperty("coppice.write-docs") != null) {
      Files.write(CASES, lines);
    }
    assertThat(lines).containsExactlyElementsOf(Files.readAllLines(CASES));
  }

  private static String replayed(String line) {
    String[] cells = line.split(" \\| ");
    String[] who = cells[0].split(" ");
    List<TrainingRun> runs = new ArrayList<>();
    Path data = directory.resolve(cells[1]);
    if (who[0].equals("demo")) {
      demo(data, who[1], given(cells[2]), runs);
    } else {
      int partners = Integer.parseInt(who[1]);
      NoiseTerms.Need need = NoiseTerms.Need.valueOf(who[2]);
      start(data, partners, need, given(cells[2]), runs);
      for (int next = 3; next < cells.length; next++) {
        runs.add(next(RunDefinition.of(runs.getLast(), 0), partners, need, given(cells[next])));
      }
    }
    return line + " => " + String.join(", ", runs.stream().map(DefinitionsTest::summary).toList());
  }

  private static Overrides given(String settings) {
    Overrides given = new Overrides();
    Stream.of(settings.split(" "))
        .filter(setting -> !setting.equals("-"))
        .map(
            setting ->
                setting.replace(
                    "ONNX", Repository.file("core/learning/src/test/resources/onnx").toString()))
        .forEach(given::set);
    return given;
  }

  /** Keys are random, so the digest leaves them out. */
  private static String summary(TrainingRun defined) {
    TrainingRun run = TrainingRun.newBuilder(defined).setTrustedKeys(null).build();
    if (run.getPrivacy() != null) {
      run.getPrivacy()
          .getPartners()
          .forEach(partner -> partner.setPublicKey(ByteBuffer.allocate(0)));
    }
    return "%s/%s %s"
        .formatted(
            Algorithm.of(run).name(),
            run.getPruning().getPolicy(),
            Digests.brief(ContentDigest.of(run)));
  }

  private static NoisyHistograms.Result histograms(Dataset own, int partners) {
    return new NoisyHistograms.Result(own.proposal(), (long) partners * own.size(), 2);
  }

  private static Map<String, NoiseTerms> terms(NoiseTerms.Need need) {
    return Map.of("partner-a", new NoiseTerms(need, 8, 0, false));
  }

  private static LocalData local(Path data, String partition, Overrides given) {
    return new LocalData(
        new LocalData.Options(data, 1, Optional.of(partition), Optional.empty()),
        given,
        Purpose.EXPERIMENT);
  }

  private static void demo(Path data, String partition, Overrides given, List<TrainingRun> runs) {
    LocalData local = local(data, partition, given);
    local.statistics().ifPresent(runs::add);
    runs.add(local.plan().definition());
  }

  private static Facts coalition(int partners, NoiseTerms.Need need) {
    Facts.Members local = LocalPartners.of(partners, _ -> KEY);
    return Facts.of(Purpose.OPERATOR)
        .with(new Facts.Members(local.partners(), local.agents(), List.of(), terms(need)));
  }

  private static void start(
      Path data, int partners, NoiseTerms.Need need, Overrides given, List<TrainingRun> runs) {
    Facts facts = coalition(partners, need);
    if (Files.exists(data)) {
      Dataset own = DataDefaults.shaped(Datasets.open(data, Split.TRAIN).labelled(), given);
      facts = facts.with(new Facts.Data(own, own.spec()));
      RunPlanner.plan(given, facts).statistics().ifPresent(runs::add);
      for (TrainingRun asked : runs) {
        facts =
            facts.with(
                RunDefinition.hasDifferentialPrivacy(asked)
                    ? new Facts.Sums.Noisy(histograms(own, partners))
                    : new Facts.Sums.Exact(
                        new StatisticsQuery(LogData.read(asked))
                            .ask(Collections.nCopies(partners, own), true)));
      }
    }
    runs.add(RunPlanner.plan(given, facts).definition());
  }

  private static TrainingRun next(
      RunDefinition earlier, int partners, NoiseTerms.Need need, Overrides given) {
    return RunPlanner.plan(
            given,
            coalition(partners, need)
                .with(
                    new Facts.Previous(
                        earlier, earlier, FROM, Mask.full(earlier.layout()), List.of())))
        .definition();
  }

  @ParameterizedTest
  @CsvSource({"small, 3, 3", "large, 10, 10", "many-sites, 12, 3"})
  void aPrivateDemoHasThePrivacyOfACoalition(String data, int sites, int keepers) {
    Overrides given = given("privacy.epsilon=3.5");
    List<TrainingRun> real = new ArrayList<>();
    start(directory.resolve(data), sites, NoiseTerms.Need.REQUIRED, given, real);

    Plan demo = local(directory.resolve(data), "by:site", given).plan();

    assertThat(demo.definition().getPrivacy().getKeepers()).hasSize(keepers);
    assertThat(
            List.of(demo.statistics().orElseThrow().getPrivacy(), demo.definition().getPrivacy()))
        .usingRecursiveFieldByFieldElementComparatorIgnoringFields("partners", "range")
        .isEqualTo(real.stream().map(TrainingRun::getPrivacy).toList());
  }

  @Test
  void aDemoSaysWhatRunStartWouldRefuse() {
    LocalData data = local(directory.resolve("two-sites"), "by:site", given("privacy.epsilon=3.5"));
    data.take(histograms(data.test(), 2));
    Plan plan = data.plan();

    assertThat(data.share(plan.definition())).hasSize(3);
    assertThat(data.notes(plan))
        .extracting(Diagnostic::code)
        .contains("too-few-partners", "too-few-for-noise");
  }

  @Test
  void everyValueHasAReason() {
    Plan plan = local(directory.resolve("small"), "iid", given("seed=7")).plan();

    assertThat(plan.reasons())
        .extracting(Plan.Reason::setting)
        .containsAll(
            Settings.ALL.stream()
                .filter(setting -> setting.text(plan.definition()).isPresent())
                .toList());
    assertThat(plan.reasons())
        .filteredOn(reason -> reason.origin() == Plan.Origin.USER)
        .extracting(Plan.Reason::value)
        .containsExactly("7");
  }
}
