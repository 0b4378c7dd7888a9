package io.coppice.page;

import static com.microsoft.playwright.assertions.PlaywrightAssertions.assertThat;
import static org.assertj.core.api.Assertions.assertThat;

import com.deque.html.axecore.playwright.AxeBuilder;
import com.deque.html.axecore.results.Rule;
import com.microsoft.playwright.Browser;
import com.microsoft.playwright.BrowserContext;
import com.microsoft.playwright.Locator;
import com.microsoft.playwright.Page;
import com.microsoft.playwright.options.AriaRole;
import com.microsoft.playwright.options.BoundingBox;
import com.microsoft.playwright.options.ColorScheme;
import io.coppice.audit.RunVerifier;
import io.coppice.audit.Violation;
import io.coppice.common.model.Mask;
import io.coppice.embedded.EmbeddedCluster;
import io.coppice.page.terminal.PlainDisplay;
import io.coppice.page.web.PageAccess;
import io.coppice.protocol.log.EventLog;
import io.coppice.protocol.log.KafkaEvidence;
import io.coppice.run.view.Absence;
import io.coppice.run.view.RoundProgress;
import io.coppice.run.view.RunView;
import io.coppice.schemas.AbsenceReason;
import io.coppice.schemas.AgentPresent;
import io.coppice.schemas.DataDefinition;
import io.coppice.schemas.RejectReason;
import io.coppice.schemas.Signatures;
import io.coppice.schemas.TopicCatalogue.Sizing;
import io.coppice.schemas.TrainingRun;
import io.coppice.testing.Await;
import io.coppice.testing.Definitions;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.URI;
import java.security.KeyPair;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Opens the page in a real browser. The tests write the runs that it shows. */
@Tag("slow")
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class PageTest {

  private static final List<String> AGENTS = List.of("agent-0", "agent-1", "agent-2", "agent-3");

  private TestBrowser chromium;
  private EmbeddedCluster cluster;
  private EventLog log;
  private PageServer server;

  @BeforeAll
  void start() {
    chromium = new TestBrowser();
    cluster = EmbeddedCluster.startTemporary(new Sizing(1, 1, Optional.empty()));
    log = EventLog.of(cluster.config());
    server = new PageServer(log, PageAccess.open(List.of()), "127.0.0.1", 0);
  }

  @AfterAll
  void stop() {
    server.close();
    cluster.close();
    chromium.close();
  }

  /** A run with four agents that have joined. */
  private WrittenRun newRun(String id, int rounds) throws InterruptedException {
    return newRun(Definitions.run(id).setRounds(rounds));
  }

  private WrittenRun newRun(String id, List<String> classes) throws InterruptedException {
    TrainingRun.Builder definition = Definitions.run(id);
    definition.getArchitecture().setClasses(classes.size());
    return newRun(
        definition.setData(
            DataDefinition.newBuilder()
                .setClasses(classes)
                .setMeans(List.of())
                .setDeviations(List.of())
                .build()));
  }

  private WrittenRun newRun(TrainingRun.Builder definition) throws InterruptedException {
    definition.getParticipation().setExpectedAgents(AGENTS.size());
    WrittenRun run = new WrittenRun(log, definition.build());
    run.write(() -> AGENTS.forEach(run::join));
    return run;
  }

  private BrowserContext context(ColorScheme scheme) {
    BrowserContext context =
        chromium
            .browser()
            .newContext(new Browser.NewContextOptions().setColorScheme(scheme).setLocale("en"));
    context.setDefaultTimeout((double) Await.LIMIT.toMillis());
    return context;
  }

  private String address(String view) {
    return server.address() + "/#/" + view;
  }

  @ParameterizedTest
  @EnumSource(
      value = ColorScheme.class,
      names = {"LIGHT", "DARK"})
  @Tag("variants")
  void everyViewIsAccessibleAndSelfContained(ColorScheme scheme) throws Exception {
    String id = "tour-" + scheme.name().toLowerCase(Locale.ROOT);
    try (WrittenRun run = newRun(id, 20);
        BrowserContext context = context(scheme)) {
      IntStream.range(0, 7).forEach(r -> run.playRound(0.1 * r));
      run.playRound(List.of(45, 25, 0), List.of(50, 50, 0));
      Page page = context.newPage();
      List<String> faults = new ArrayList<>();
      page.onConsoleMessage(message -> faults.add(message.text()));
      page.onPageError(faults::add);
      page.onRequest(
          request -> {
            if (!request.url().startsWith(server.address())) {
              faults.add(request.url());
            }
          });
      AxeBuilder axe = new AxeBuilder(page);
      if (scheme == ColorScheme.DARK) {
        axe.withRules(List.of("color-contrast")); // all else is the same
      }
      for (String view :
          List.of(
              "",
              "run/" + id,
              "run/" + id + "?table=&round=3",
              "run/" + id + "/proof",
              "compare?runs=" + id)) {
        page.navigate(address(view));
        assertThat(page.locator("#first")).hasCount(0); // the server's figures, of all runs
        assertThat(page.locator("h1")).isVisible();
        page.waitForFunction(
            "() => [...document.querySelectorAll('coppice-curves')].every(c =>"
                + " c.querySelector('canvas'))");
        List<Rule> violations = axe.analyze().getViolations();
        assertThat(violations).as("accessibility of /%s", view).isEmpty();
      }
      assertThat(faults).isEmpty();
    }
  }

  /** The log has a sparse layer as runs of zeros, and a denser one as a bitmap. */
  @ParameterizedTest
  @ValueSource(doubles = {0.002, 0.5})
  void readsAndDrawsTheActiveWeights(double density) throws Exception {
    String id = "density-" + Math.round(1000 * density);
    try (WrittenRun run = new WrittenRun(log, Definitions.run(id).build(), density);
        BrowserContext context = context(ColorScheme.LIGHT)) {
      Page page = context.newPage();
      List<String> faults = new ArrayList<>();
      page.onPageError(faults::add);
      page.navigate(address("run/" + id));
      page.waitForFunction("() => document.querySelector('coppice-stool')?.wood");

      Object found =
          page.evaluate(
              """
              () => {
                const { layers, mask } = document.querySelector('coppice-stool').shown;
                return layers.map(({ weights }, l) =>
                  [...Array(weights).keys()].filter((weight) => mask[l].has(weight)).join());
              }""");

      Mask mask = run.mask();
      assertThat(found)
          .isEqualTo(
              IntStream.range(0, mask.keptPerLayer().length)
                  .mapToObj(
                      l ->
                          mask.span(l).stream()
                              .mapToObj(String::valueOf)
                              .collect(Collectors.joining(",")))
                  .toList());
      assertThat(faults).isEmpty();
    }
  }

  @Test
  void showsTheFiguresOfTheRun() throws Exception {
    try (WrittenRun run = newRun("figures", 20);
        BrowserContext context = context(ColorScheme.LIGHT)) {
      IntStream.range(0, 12).forEach(r -> run.playRound(0.05 * r));
      run.playRound(0.08745); // the loss is 0.91255, or a little less in binary
      Page page = context.newPage();
      page.navigate(address("run/figures?table="));
      RunView view = RunView.of(log, run.run());
      assertThat(page.locator("tbody tr")).hasCount(view.rounds().size());
      List<String> rows = page.locator("tbody tr").allInnerTexts();
      for (RoundProgress round : view.rounds()) {
        assertThat(rows.get(round.round()))
            .startsWith(round.round() + "\t")
            .contains(
                String.format(
                    Locale.ROOT, "%.2f\u00a0%%", 100 * round.verdict().orElseThrow().density()),
                String.format(Locale.ROOT, "%.2f", round.seconds()));
        round
            .verdict()
            .ifPresent(
                verdict ->
                    assertThat(rows.get(round.round()))
                        .contains(String.format(Locale.ROOT, "%.4f", verdict.loss())));
      }
    }
  }

  @Test
  void aScoreComesWithItsOwnRoundAndDensity() throws Exception {
    try (WrittenRun run = newRun("pruned", 20);
        BrowserContext context = context(ColorScheme.LIGHT)) {
      do {
        run.playRound(0.709);
      } while (run.mask().density() == 1);
      int tested = run.round();
      run.write(
          () -> {
            run.open();
            run.close(AGENTS);
          });
      Page page = context.newPage();
      page.navigate(address("run/pruned"));

      assertThat(page.locator("#first")).hasCount(0);
      assertThat(page.locator(".lead"))
          .containsText(
              "This score is from round %d, with 100 %% of the weights. After round %d, the model has %d %%."
                  .formatted(tested, run.round(), Math.round(100 * run.mask().density())));
      assertThat(page.locator("h1")).hasText("70.9 % accuracy with all weights");
      assertThat(page.locator(".numbers")).containsText("density100.00 %");
      page.navigate(address(""));
      assertThat(page.locator("a[href='#/run/pruned'] .figure")).containsText("round " + tested);
      StringWriter printed = new StringWriter();
      new PlainDisplay(new PrintWriter(printed), Duration.ofDays(1))
          .show(RunView.of(log, run.run()));
      assertThat(printed.toString().lines())
          .last()
          .asString()
          .contains("density 1.0000, then density 0.");
    }
  }

  @Test
  void drawsNoCurvesUntilARoundIsScored() throws Exception {
    try (WrittenRun run = newRun("untested", 20);
        BrowserContext context = context(ColorScheme.LIGHT)) {
      run.write(
          () -> {
            run.open();
            AGENTS.forEach(run::report);
            run.close(AGENTS);
          });
      Page page = context.newPage();
      page.navigate(address("run/untested"));
      assertThat(page.locator("main")).containsText("No round has been scored on test data.");
      assertThat(page.locator("coppice-curves")).hasCount(0);

      run.playRound(0.5);

      assertThat(page.locator("coppice-curves canvas")).hasCount(2);
      assertThat(page.locator("main")).not().containsText("No round has been scored");
    }
  }

  @Test
  void leavesOutBarsAndVersionsThatSayNothing() throws Exception {
    try (WrittenRun run = newRun("plain", 20);
        BrowserContext context = context(ColorScheme.LIGHT)) {
      run.write(
          () -> {
            AGENTS.forEach(agent -> run.metric(new AgentPresent(agent, "1.0")));
            run.open();
            run.close(AGENTS); // without training times, as in a private run
          });
      Page page = context.newPage();
      page.navigate(address("run/plain"));
      assertThat(page.locator(".keys span")).hasText(new String[] {"train and send", "aggregate"});
      assertThat(page.locator(".lead")).containsText("4 agents train the network “");
      assertThat(page.locator("main")).not().containsText("Versions of Coppice");

      run.write(() -> run.metric(new AgentPresent("agent-0", "1.1")));

      assertThat(page.locator("main")).containsText("Versions of Coppice");
    }
  }

  @Test
  void drawsTheRecallOfEachClassWithinAPhonesWidth() throws Exception {
    List<String> classes = List.of("<b>cat</b>", "W".repeat(60), "gnu");
    try (WrittenRun run = newRun("recall", classes);
        BrowserContext context = context(ColorScheme.LIGHT)) {
      run.playRound(List.of(60, 0, 0), List.of(80, 20, 0));
      Page page = context.newPage();
      page.setViewportSize(360, 640);
      page.navigate(address("run/recall"));

      Locator chart = page.locator(".recall");
      assertThat(chart.locator("tbody th")).hasText(classes.toArray(String[]::new));
      assertThat(chart.locator("td"))
          .hasText(new String[] {"75 %", "80", "0 %", "20", "not tested", "0"});
      assertThat(chart).not().containsText("lowest");
      double whole = chart.locator("svg").first().boundingBox().width;
      assertThat(chart.locator("rect").first().boundingBox().width / whole).isBetween(0.74, 0.76);
      assertThat(chart.boundingBox().width)
          .isLessThanOrEqualTo(page.locator("main").boundingBox().width);
    }
  }

  @Test
  void ofManyClassesDrawsThoseWithTheLowestRecall() throws Exception {
    List<Integer> labels = IntStream.range(0, 100).boxed().toList();
    try (WrittenRun run = newRun("classes", labels.stream().map(c -> "c" + c).toList());
        BrowserContext context = context(ColorScheme.LIGHT)) {
      run.playRound(labels.reversed(), labels.stream().map(c -> c == 99 ? 0 : 100).toList());
      Page page = context.newPage();
      page.navigate(address("run/classes"));

      assertThat(page.locator(".recall caption"))
          .containsText("Of 100 classes, these 10 have the lowest recall.");
      assertThat(page.locator(".recall tbody th").allInnerTexts())
          .hasSize(10)
          .startsWith("c98")
          .endsWith("c89");
    }
  }

  @Test
  void aStartingAgentIsNoProblemUntilItReportsOne() throws Exception {
    KeyPair keys = Signatures.newKeyPair();
    TrainingRun.Builder definition =
        Definitions.run("starting")
            .setTrustedKeys(List.of(Definitions.trusted("a", Signatures.encode(keys.getPublic()))));
    definition.getParticipation().setExpectedAgents(1);
    definition.getParticipation().setQuorum(1);
    try (WrittenRun run = new WrittenRun(log, definition.build());
        BrowserContext context = context(ColorScheme.LIGHT)) {
      Page page = context.newPage();
      page.navigate(address("run/starting"));
      Locator missing = page.locator(".trouble li");
      assertThat(missing).hasText("a has not joined");
      assertThat(missing).hasClass("waiting");

      run.write(
          () -> run.metric(Absence.of(run.run().id(), "a", AbsenceReason.DATA, keys.getPrivate())));

      assertThat(missing).not().hasClass("waiting");
    }
  }

  @Test
  void namesAgentsThatAreSilentOrRejected() throws Exception {
    String detail = "Value 17 is NaN. <img src=x onerror=alert(1)>";
    try (WrittenRun run = newRun("trouble", 20);
        BrowserContext context = context(ColorScheme.LIGHT)) {
      run.playRound(0.5);
      Page page = context.newPage();
      page.navigate(address("run/trouble"));
      run.write(
          () -> {
            run.open();
            run.report("agent-0");
            run.report("agent-1");
          });
      Locator troubles = page.locator(".trouble");
      assertThat(troubles)
          .containsText(Pattern.compile("Round 1 has waited \\d:\\d\\d for agent-2, agent-3"));
      assertThat(troubles).containsText(Pattern.compile("No answer since [0-9:]{8}\\. The round "));
      assertThat(page.locator(".people")).containsText("2 without an answer");
      run.write(
          () -> {
            run.reject("agent-2", RejectReason.NON_FINITE, detail);
            run.weigh("agent-1", 1);
            run.close(List.of("agent-0", "agent-1"));
          });
      assertThat(troubles).containsText("agent-2 was rejected in round 1. " + detail);
      assertThat(troubles).containsText("agent-3 has been silent since round 1");
      assertThat(troubles)
          .containsText(Pattern.compile("agent-1 .*trained only \\d+ % of the steps of round 1"));
      assertThat(page.locator("img[src=x]")).hasCount(0);
      page.setViewportSize(390, 800);
      page.navigate(address("run/trouble/proof?round=1"));
      assertThat(page.locator(".proof .trouble")).containsText(detail);
      assertThat(TestBrowser.fitsItsWidth(page)).isTrue();
    }
  }

  @Test
  void aWarningComesBeforeTheScoreOnTheFirstScreen() throws Exception {
    try (WrittenRun run = newRun("bad", 3);
        BrowserContext context = context(ColorScheme.LIGHT)) {
      run.write(() -> run.evaluate(0.9));
      IntStream.range(0, 3).forEach(_ -> run.playRound(0.3));
      run.write(run::finish);
      Page page = context.newPage();
      page.setViewportSize(1200, 800);
      page.navigate(address("run/bad"));
      assertThat(page.locator(".warning")).containsText("The run made the model worse");
      BoundingBox warning = page.locator(".warning").boundingBox();
      assertThat(warning.y + warning.height)
          .isLessThan(page.locator("h1").boundingBox().y)
          .isLessThan(page.locator(".ruler").boundingBox().y);
    }
  }

  @Test
  void promisesNoTimeWhileARunStandsStill() throws Exception {
    try (WrittenRun run = newRun("still", 100_000);
        BrowserContext context = context(ColorScheme.LIGHT)) {
      Page page = context.newPage();
      page.navigate(address("run/still"));
      assertThat(page.locator("#first")).hasCount(0);
      IntStream.range(0, 5).forEach(_ -> run.playRound(0.5));
      run.write(run::open);
      assertThat(page.locator(".lead")).containsText(" left.");

      assertThat(page.locator(".state")).hasText("stands still");
      assertThat(page.locator(".lead").innerText()).doesNotContain(" left.");
      page.navigate(address(""));
      assertThat(page.locator(".trouble"))
          .containsText(Pattern.compile("Round 5 has waited \\d:\\d\\d for agent-0"));
    }
  }

  @Test
  void updatesKeepFocusAndScrollPosition() throws Exception {
    try (WrittenRun run = newRun("calm", 300);
        BrowserContext context = context(ColorScheme.LIGHT)) {
      IntStream.range(0, 30).forEach(r -> run.playRound(0.5));
      Page page = context.newPage();
      page.navigate(address("run/calm?round=10&zoom=5-20"));
      assertThat(page.locator("output")).hasText("round 10");
      page.waitForFunction("() => document.querySelectorAll('coppice-curves canvas').length === 2");
      page.getByRole(AriaRole.SLIDER).focus();
      page.evaluate(
          "scrollTo(0, 700); getSelection().selectAllChildren(document.querySelector('h1'))");
      String state =
          "() => [location.hash, scrollY, getSelection().toString(),"
              + " document.activeElement.ariaLabel, document.querySelector('output').textContent,"
              + " JSON.stringify(echarts.getInstanceByDom(document.querySelector('coppice-curves')).getOption().dataZoom.map(zoom"
              + " => [zoom.startValue, zoom.endValue]))].join()";
      Object before = page.evaluate(state);
      IntStream.range(0, 200).forEach(r -> run.playRound(0.5));
      page.waitForFunction(
          "() => document.querySelector('.ledger').textContent.includes('Round 229 closes')");
      assertThat(page.evaluate(state)).isEqualTo(before);
    }
  }

  @Test
  void aClosedServerHasFreedItsPort() throws Exception {
    for (int attempt = 0; attempt < 10; attempt++) {
      PageServer server = new PageServer(log, PageAccess.open(List.of()), "127.0.0.1", 0);
      URI address = URI.create(server.address());
      server.close();
      new ServerSocket(address.getPort(), 1, InetAddress.getByName(address.getHost())).close();
    }
  }

  @Test
  void recoversWhenServerOrNetworkReturn() throws Exception {
    try (WrittenRun run = newRun("away", 60);
        BrowserContext context = context(ColorScheme.LIGHT)) {
      run.playRound(0.5);
      PageServer first = new PageServer(log, PageAccess.open(List.of()), "127.0.0.1", 0);
      String address = first.address();
      int port = Integer.parseInt(address.substring(address.lastIndexOf(':') + 1));
      Page page = context.newPage();
      page.navigate(address + "/#/run/away?table=");
      assertThat(page.locator("tbody tr")).hasCount(1);
      first.close();
      for (int restart = 1; restart <= 2; restart++) {
        IntStream.range(0, 5).forEach(r -> run.playRound(0.5));
        try (PageServer next = new PageServer(log, PageAccess.open(List.of()), "127.0.0.1", port)) {
          assertThat(page.locator("tbody tr")).hasCount(1 + 10 * restart - 5);
          context.setOffline(true);
          IntStream.range(0, 5).forEach(r -> run.playRound(0.5));
          context.setOffline(false);
          assertThat(page.locator("tbody tr")).hasCount(1 + 10 * restart);
        }
      }
      assertThat(page.locator("tbody th").allInnerTexts())
          .containsExactlyElementsOf(IntStream.range(0, 21).mapToObj(String::valueOf).toList());
    }
  }

  @Test
  void everyViewSaysThatContactIsLostAndAVerificationContinues() throws Exception {
    PageAccess access = PageAccess.withToken("with+plus/and=more");
    try (WrittenRun run = newRun("lost", 1)) {
      run.playRound(0.5);
      run.write(run::finish);
      List<Page> pages = new ArrayList<>();
      int port;
      try (PageServer first = new PageServer(log, access, "127.0.0.1", 0)) {
        port = URI.create(first.address()).getPort();
        pages.add(chromium.onPhone(first.addressWithToken() + "#/run/lost/proof"));
        pages.add(chromium.onPhone(first.address() + "/#/run/lost?token=with+plus/and=more"));
        pages.add(
            chromium.onPhone(first.address() + "/?token=with+plus/and=more#/compare?runs=lost"));
        pages.forEach(page -> assertThat(page.locator("#page main")).containsText("lost"));
      }
      Page proof = pages.getFirst();
      proof.getByText("Verify now").click();
      pages.forEach(
          page -> assertThat(page.locator(".contact")).containsText("coppice page --dir"));
      assertThat(proof.locator("h1")).hasText("The verification waits for contact.");

      try (var _ = new PageServer(log, access, "127.0.0.1", port)) {
        assertThat(proof.locator("h1")).hasText("Run lost is NOT verified."); // nothing is signed
        pages.forEach(page -> assertThat(page.locator(".contact")).hasCount(0));
      }
      try (var _ = new PageServer(log, PageAccess.withNewToken(), "127.0.0.1", port)) {
        pages.forEach(page -> assertThat(page.locator(".contact")).containsText("a new token"));
      }
      pages.forEach(Page::close);
    }
  }

  @Test
  void aFinishedRunLeadsWithItsDeliveredModel() throws Exception {
    try (WrittenRun run = newRun("delivered", 3);
        Page page = chromium.onPhone(address("run/delivered"))) {
      List.of(0.5, 0.9, 0.7).forEach(run::playRound);
      assertThat(page.locator("#page h1")).containsText("70.0 %");
      run.write(run::finish);

      assertThat(page.locator("h1")).containsText("90.0 %");
      assertThat(page.locator(".lead")).containsText("the delivered model, from round 1.");
      page.keyboard().press("ArrowRight");
      assertThat(page.locator("h1")).containsText("70.0 %");
      page.navigate(address(""));
      Locator listed = page.locator("a[href='#/run/delivered'] .figure");
      assertThat(listed).containsText("90.0 %");
      assertThat(listed.getByText("accuracy")).isVisible();
      page.navigate(address("compare?runs=delivered"));
      assertThat(page.getByLabel("Progress")).containsText("90.00 %");
    }
  }

  @Test
  void listsAgentsThatARoundHasNotAsked() throws Exception {
    TrainingRun.Builder definition = Definitions.run("sampled");
    definition.getParticipation().setParticipants(2);
    try (WrittenRun run = newRun(definition);
        Page page = chromium.onPhone(address("run/sampled"))) {
      IntStream.range(0, 6).forEach(_ -> run.playRound(0.5));
      for (int round = 0; round < 6; round++) {
        page.navigate(address("run/sampled?round=" + round));
        assertThat(page.locator("output")).hasText("round " + round);
        assertThat(page.locator(".people dt"))
            .hasText(new String[] {"2 contributed", "2 absent or not selected"});
      }
    }
  }

  @ParameterizedTest
  @CsvSource({
    "0, run/nobody/proof, There is no run nobody.",
    "1, compare?runs=nobody, There is no run nobody.",
    "2, run/RUN?round=-3, The closed rounds are 0 to 0.",
    "3, run/RUN/proof?round=x, The closed rounds are 0 to 0."
  })
  void saysWhatDoesNotExist(int number, String view, String sentence) throws Exception {
    try (WrittenRun run = newRun("known-" + number, 20);
        Page page = chromium.onPhone(address(view.replace("RUN", run.run().id())))) {
      run.playRound(0.5);
      assertThat(page.locator("#page")).containsText(sentence);
    }
  }

  @Test
  void namesTheWrongRecord() throws Exception {
    try (WrittenRun run = newRun("forged", 20);
        BrowserContext context = context(ColorScheme.LIGHT)) {
      run.playRound(0.5); // its updates are not signed
      Violation violation =
          new RunVerifier(new KafkaEvidence(log), run.run(), RunVerifier.Options.all(), _ -> {})
              .verify()
              .violation()
              .orElseThrow();
      Page page = context.newPage();
      page.navigate(address("run/forged/proof"));
      assertThat(page.locator("pre"))
          .hasText("coppice audit verify forged --command-config NAME/relay.properties");
      page.getByText("Verify now").click();
      assertThat(page.locator("h1.failed")).hasText("Run forged is NOT verified.");
      assertThat(page.locator("button.main")).isFocused();
      assertThat(page.locator("main")).containsText(violation.place());
      assertThat(page.locator("main")).containsText(violation.what());
    }
  }

  @Test
  void worksWithTheKeyboard() throws Exception {
    try (WrittenRun run = newRun("keys", 20);
        BrowserContext context = context(ColorScheme.LIGHT)) {
      IntStream.range(0, 8).forEach(r -> run.playRound(0.1 * r));
      Page page = context.newPage();
      page.navigate(address(""));
      press(page, "Tab", "a[href='#/run/keys']");
      page.keyboard().press("Enter");
      press(page, "Tab", "input[type=range]");
      page.keyboard().press("ArrowLeft");
      page.keyboard().press("ArrowLeft");
      assertThat(page.locator("output")).hasText("round 5");
      press(page, "Tab", ".follow");
      page.keyboard().press("Enter");
      assertThat(page.locator("output")).hasText("round 7");
      assertThat(page.getByRole(AriaRole.SLIDER)).isFocused();
      page.locator("h1").click();
      page.keyboard().press("ArrowLeft");
      assertThat(page.locator("output")).hasText("round 6");
      press(page, "Shift+Tab", "a[href='#/run/keys/proof']");
      page.keyboard().press("Enter");
      press(page, "Tab", "button.main");
    }
  }

  /** Presses a key until an element has the focus. */
  private static void press(Page page, String key, String element) {
    assertThat(page.locator(element)).isVisible();
    for (int i = 0; i < 200; i++) {
      page.keyboard().press(key);
      if (page.locator(element + ":focus").count() > 0) {
        return;
      }
    }
    throw new AssertionError(element + " cannot be reached with the keyboard.");
  }
}
