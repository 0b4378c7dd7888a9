package io.coppice.page.web;

import static java.util.stream.Collectors.joining;

import com.fasterxml.jackson.databind.JsonNode;
import io.coppice.common.Figures;
import io.coppice.common.Resources;
import io.coppice.page.live.LiveLog;
import io.micronaut.context.annotation.Requires;
import io.micronaut.http.MediaType;
import io.micronaut.http.annotation.Controller;
import io.micronaut.http.annotation.Get;
import java.util.Set;

/**
 * The page with the figures of all runs in training. Browsers show them before the scripts have
 * loaded, which takes half a second on a busy machine.
 */
@Controller
@Requires(beans = LiveLog.class)
class FirstFigures {

  private static final String PLACE = "<!-- first figures -->";

  /** The style sheet shows only the run in the address. Run ids need no escaping. */
  private static final String RUN =
      """
      <main class="run" id="/run/%s"><section class="hero"><div class="words">
      <p class="eyebrow">%1$s <span class="state running">running</span></p>
      <h1>%s with <em>%s</em> of the weights</h1>
      </div></section></main>""";

  private final LiveLog log;
  private final String page = Resources.text(FirstFigures.class, "index.html");

  FirstFigures(LiveLog log) {
    this.log = log;
  }

  @Get(produces = MediaType.TEXT_HTML)
  String page() {
    return page.replace(
        PLACE,
        log.changes(Set.of(), "")
            .get("runs")
            .valueStream()
            .filter(run -> run.get("state").asText().equals("running") && run.has("score"))
            .filter(run -> run.has("density"))
            .map(FirstFigures::figures)
            .collect(joining()));
  }

  private static String score(String name, double score) {
    return name.equals("R²") || name.equals("AUC")
        ? name + " " + Figures.decimals(score, name.equals("AUC") ? 3 : 2)
        : Figures.decimals(100 * score, 1) + "&nbsp;% " + name;
  }

  private static String figures(JsonNode run) {
    double whole = run.get("unprunableShare").asDouble();
    double left = 1 - (1 - whole) * (1 - run.get("evaluatedDensity").asDouble());
    return RUN.formatted(
        run.get("run").asText(),
        score(run.get("scoreName").asText(), run.get("score").asDouble()),
        left == 1 ? "all" : Figures.decimals(100 * left, left < 0.1 ? 1 : 0) + "&nbsp;%");
  }
}
