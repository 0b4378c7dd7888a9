package io.coppice.system;

import static com.microsoft.playwright.assertions.PlaywrightAssertions.assertThat;
import static org.assertj.core.api.Assertions.assertThat;

import com.microsoft.playwright.Locator;
import com.microsoft.playwright.Page;
import io.coppice.common.Figures;
import io.coppice.console.CommandRun;
import io.coppice.data.Dataset;
import io.coppice.data.source.Split;
import io.coppice.embedded.EmbeddedCluster;
import io.coppice.engine.nn.Architecture;
import io.coppice.experiments.demo.Demo;
import io.coppice.page.PageServer;
import io.coppice.page.TestBrowser;
import io.coppice.page.web.PageAccess;
import io.coppice.protocol.log.EventLog;
import io.coppice.protocol.log.LogRecord;
import io.coppice.run.Footprint;
import io.coppice.run.TrainingPlan;
import io.coppice.run.view.RunView;
import io.coppice.schemas.Participation;
import io.coppice.schemas.Topic;
import io.coppice.schemas.UpdateShard;
import io.coppice.testing.Definitions;
import io.coppice.testing.SmallMnist;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.apache.kafka.common.utils.Utils;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Opens the page of runs that were really trained, in a browser of a phone's width. */
@Tag("guides")
class PageOfRealRunsTest {

  @TempDir private Path temporary;

  @Test
  void saysHowFarARunIsVerifiedAndMarksAChangedRound() throws Exception {
    Path log = temporary.resolve("log");
    Dataset train = SharedCluster.first(200, Split.TRAIN);
    LogRecord update;
    try (TestBrowser browser = new TestBrowser()) {
      try (LocalCluster cluster =
              new LocalCluster(train, train, temporary.resolve("streams"), log);
          PageServer server = serve(cluster.kafka())) {
        Participation two = new Participation(2, 2, Definitions.NO_DEADLINE, null);
        TrainingPlan run = cluster.define(TestRuns.tiny("shown", 3, two).build());
        Page page = browser.onPhone(server.addressWithToken() + "#/run/shown/proof");
        page.getByText("Verify now").click();
        assertThat(page.locator("h1")).containsText("is verified so far: no round is closed yet");
        assertThat(page.locator(".limits")).containsText("Not proved: accuracy and losses.");

        cluster.startAgent(run, "agent-0");
        cluster.startAgent(run, "agent-1");
        cluster.finish(run);
        assertThat(page.locator("main")).containsText("Rounds 0 to 2 have not been checked.");
        page.getByText("Verify the rest, too").click();
        assertThat(page.locator("h1")).hasText("Run shown is verified.");
        assertThat(page.locator(".limits")).containsText(RunView.of(cluster.kafka(), run).seal());
        assertThat(TestBrowser.fitsItsWidth(page)).isTrue();
        update =
            cluster
                .evidence(run)
                .first(Topic.UPDATES, UpdateShard.class, shard -> shard.getRound() == 1);
      }
      new LogSurgeon(log).change(update, UpdateShard.class, PageOfRealRunsTest::changed);

      try (EmbeddedCluster cluster = EmbeddedCluster.startProtected(log, EmbeddedCluster.SMALL);
          PageServer server = serve(EventLog.of(cluster.config()))) {
        Page page = browser.onPhone(server.addressWithToken() + "#/run/shown");
        page.getByText("Verify this run").click();
        assertThat(page.locator("h1.failed")).hasText("Run shown is NOT verified.");
        assertThat(page.locator("main")).containsText("The check failed at round 1.");
        assertThat(page.locator(".rings rect").nth(1)).hasClass("fails");
        page.navigate(server.addressWithToken() + "#/run/shown");
        assertThat(page.locator("#page main"))
            .containsText("in round 1 was changed after it was signed.");
      }
    }
  }

  private static UpdateShard changed(UpdateShard update) {
    byte[] values = Utils.toArray(update.getValues());
    values[0] ^= 1;
    update.setValues(ByteBuffer.wrap(values));
    return update;
  }

  @Test
  void comparesTheSizesOfTwoDemosInOneDirectory() throws Exception {
    Path data = SmallMnist.write(temporary.resolve("data"), 60, 20);
    Path directory = temporary.resolve("demos");
    String demo =
        "demo --model=lenet5 --agents=2 --batch=5 --rounds=2 --data=%s --dir=%s "
            .formatted(data, directory);
    String whole = started(demo + "--pruning=none", "Starting");
    String narrow = started(demo + "--max-macs=100k --partition=dirichlet:5", "Starting");
    assertThat(started(demo + "--pruning=none", "Resuming")).isEqualTo(whole).isNotEqualTo(narrow);

    try (EmbeddedCluster cluster =
            EmbeddedCluster.startProtected(directory, EmbeddedCluster.SMALL);
        PageServer server = serve(EventLog.of(cluster.config()));
        TestBrowser browser = new TestBrowser()) {
      Page page =
          browser.onPhone(server.addressWithToken() + "#/compare?runs=" + whole + "," + narrow);

      Footprint file = Footprint.of(Demo.modelFile(directory, narrow));
      long given = new Architecture("lenet5", 1, 28, 28, 10).stack().multiplications();
      Locator sizes = page.getByLabel("Sizes");
      assertThat(sizes).containsText(Figures.bytes(file.bytes()));
      assertThat(sizes)
          .containsText(
              "%s (%s %%)"
                  .formatted(
                      Figures.count(file.macs()),
                      Figures.decimals(100.0 * file.macs() / given, 1)));
      assertThat(sizes).containsText("parameters");
      assertThat(TestBrowser.fitsItsWidth(page)).isTrue();
    }
  }

  /** Runs a demo, and returns the id of its run. */
  private static String started(String command, String how) {
    String output = CommandRun.output((Object[]) command.split(" "));
    Matcher line = Pattern.compile(how + " run (\\S+) on ").matcher(output);
    assertThat(line.find()).as(output).isTrue();
    return line.group(1);
  }

  private static PageServer serve(EventLog log) {
    return new PageServer(log, PageAccess.withNewToken(), "127.0.0.1", 0);
  }
}
