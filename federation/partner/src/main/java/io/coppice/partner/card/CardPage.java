package io.coppice.partner.card;

import com.fasterxml.jackson.databind.JsonNode;
import com.samskivert.mustache.Escapers;
import com.samskivert.mustache.Mustache;
import com.samskivert.mustache.Template;
import io.coppice.common.Diagnostic;
import io.coppice.common.Figures;
import io.coppice.common.PlainText;
import io.coppice.common.Resources;
import io.coppice.common.Shell;
import io.coppice.data.Moments;
import io.coppice.data.Notation;
import io.coppice.data.image.Images;
import io.coppice.run.view.PruningSavings;
import io.coppice.run.view.ResultChoice;
import java.io.StringReader;
import java.util.ArrayList;
import java.util.DoubleSummaryStatistics;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import java.util.function.IntFunction;
import java.util.stream.DoubleStream;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Renders a model card as one HTML file without scripts, so that people can mail and print it. This
 * class formats the values. The markup is in {@code card.mustache}, which escapes all of them.
 */
final class CardPage {

  /**
   * The most classes for which the page shows a confusion matrix. The JSON card has no such limit.
   */
  private static final int MAX_CLASSES = 30;

  private static final Template PAGE =
      Mustache.compiler()
          .strictSections(true)
          .emptyStringIsFalse(true)
          .withFormatter(value -> PlainText.line(value.toString()))
          .withEscaper(Escapers.simple(new String[][] {{"&", "&amp;"}, {"<", "&lt;"}}))
          .withLoader(name -> new StringReader(template(name)))
          .compile(template("card"));

  private record Fact(String name, String text) {}

  private record Row(String name, List<?> cells) {}

  private CardPage() {}

  private static String template(String name) {
    return Resources.text(CardPage.class, name + ".mustache");
  }

  static String of(JsonNode card, String summary, List<Diagnostic> warnings) {
    JsonNode own = card.path("own");
    boolean isUnseen = own.path("unseen").asBoolean();
    List<Object> tests = new ArrayList<>();
    if (isUnseen) {
      tests.addAll(results(card, "On your test data", own, ""));
    }
    tests.addAll(results(card, "On the run's test data", card.path("public"), caveat(card)));
    String worse = "If the model was trained on %s, expect worse results on new data.";
    List<?> testsOnSeenData = List.of();
    if (own.path("training").asBoolean()) {
      testsOnSeenData = results(card, "On your training data", own, worse.formatted("them"));
    } else if (!isUnseen) {
      testsOnSeenData = results(card, "On your data", own, worse.formatted("any of them"));
    }
    return PAGE.execute(
        Map.ofEntries(
            Map.entry("own", card.has("own") || card.has("joining")),
            Map.entry("run", card.path("run").asText()),
            Map.entry("warnings", warnings),
            Map.entry("summary", summary),
            Map.entry("facts", facts(card)),
            Map.entry("joining", map(card.at("/joining/report"), JsonNode::asText)),
            Map.entry("tests", tests),
            Map.entry("validation", card.path("validation").asText()),
            Map.entry("testsOnSeenData", testsOnSeenData),
            Map.entry("savings", savings(card.path("pruning"))),
            Map.entry("origin", origin(card))));
  }

  private static String caveat(JsonNode card) {
    return "The operator or the agents measured these results; an audit cannot verify them."
        + (card.at("/public/choseRound").asBoolean() ? " " + ResultChoice.CHOSEN_BY_SCORE : "")
        + (card.has(Rounding.BITS)
            ? " They describe the exact model, before its weights were rounded."
            : "")
        + (card.has("adapted") ? " They describe the common model, before it was adapted." : "")
        + (card.at("/public/prunedSince").asBoolean()
            ? " The model was pruned once more after this test."
            : "");
  }

  private static List<Fact> facts(JsonNode card) {
    JsonNode data = card.path("data");
    JsonNode columns = data.path("columns");
    String outputs =
        data.has("target")
            ? "a number " + data.at("/target/unit").asText().replaceFirst(".+", "in $0")
            : list(data.path("classes"), JsonNode::asText);
    String inputs =
        columns.isEmpty()
            ? String.join(" x ", map(card.path("input"), JsonNode::asText))
                + " values (channels, height, width)"
            : list(columns, CardPage::column);
    String run = card.path("run").asText();
    String trainedIn = card.path("trainedIn").asText(run);
    String earlier = trainedIn.equals(run) ? "" : ", in the earlier run " + trainedIn;
    boolean takesImages = columns.isEmpty() && card.at("/input/1").asInt() > 1;
    int window = card.at("/input/2").asInt();
    String parameters = Figures.count(card.path("activeParameters").asLong(), "active parameter");
    String blend =
        card.path("blend").asBoolean()
            ? "this file is a blend of its owner's models with the common network: "
            : "";
    return present(
        new Fact("Predicts", data.path("label").asText("label") + ": " + outputs),
        new Fact("Inputs", inputs),
        new Fact("Trained by", list(card.path("trainers"), CardPage::trainer) + earlier),
        new Fact("Field of view", takesImages ? seen(card) : ""),
        new Fact("Window", columns.isEmpty() || window < 2 ? "" : window + " successive rows"),
        new Fact("Date", card.path("trained").asText().replaceFirst("T.*", "")),
        new Fact("Network", blend + card.path("network").asText() + ", " + parameters),
        size(card),
        new Fact("Size limit", Needs.sizeLimit(card).options()),
        new Fact("Narrowing", card.path("narrowing").asText()),
        new Fact("File size", Figures.bytes(card.path("bytes").asLong())),
        new Fact("Rounding", Rounding.describe(card).orElse("")),
        new Fact(
            "Multiplications",
            Figures.count(card.path("multiplications").asLong())
                + " per answer"
                + (card.path("sparse").asBoolean() ? ". " + PruningSavings.ABOUT_ZEROS : "")),
        new Fact(
            "RAM",
            card.has("ramBytes")
                ? Figures.bytes(card.get("ramBytes").asLong()) + " as C code, with its input"
                : ""),
        new Fact(
            "Time per answer",
            Needs.latency(card)
                .map(time -> time + " or less with Coppice, on the machine that wrote this card")
                .orElse("")),
        new Fact("Remarks", card.path("assessment").asText()));
  }

  private static List<Fact> origin(JsonNode card) {
    String updates =
        card.path("secureAggregation").asBoolean()
            ? "Secure aggregation: the log shows only the sums of the partners' updates."
            : "No secure aggregation: anyone who reads the log sees each agent's updates.";
    String privacy =
        card.path("privacy").asText().isEmpty()
            ? "No differential privacy: the model may reveal individual records, and the log of its run even more so."
            : card.get("privacy").asText();
    return present(
        new Fact("Updates", card.has("secureAggregation") ? updates : ""),
        new Fact("Training data", privacy),
        new Fact("Lineage", String.join(" ← ", map(card.path("lineage"), JsonNode::asText))),
        new Fact("Seal of the run", card.path("seal").asText()),
        new Fact("SHA-256 of the file", card.path("sha256").asText()),
        new Fact("Verification", card.path("verification").asText()));
  }

  private static Fact size(JsonNode card) {
    if (card.has("width")) {
      return new Fact("Width", card.get("width").asInt() + " neurons per layer");
    }
    double density = card.path("density").asDouble(Double.NaN);
    if (Double.isNaN(density)) {
      return new Fact("Density", "");
    }
    return new Fact(
        "Density",
        density == 1
            ? "100 %, not pruned"
            : Figures.decimals(100 * density, 1)
                + " % of the prunable weights are left after pruning");
  }

  private static List<?> savings(JsonNode savings) {
    List<Row> rows =
        map(
            savings.path("rows"),
            row -> new Row(name(row), map(row.path("texts"), JsonNode::asText)));
    return rows.isEmpty()
        ? List.of()
        : List.of(
            Map.of(
                "title",
                savings.path("title").asText("What pruning saved"),
                "note",
                savings.path("note").asText(),
                "rows",
                rows));
  }

  private static String trainer(JsonNode trainer) {
    String samples = Figures.count(trainer.path("samples").asInt(), "sample");
    return name(trainer) + (trainer.has("samples") ? " (" + samples + ")" : "");
  }

  private static String column(JsonNode column) {
    JsonNode knots = column.at("/ramps/knots");
    String values =
        knots.isEmpty()
            ? list(column.path("values"), JsonNode::asText)
            : Notation.plain(knots.get(0).asDouble())
                + " to "
                + Notation.plain(knots.get(knots.size() - 1).asDouble());
    return name(column) + (values.isEmpty() ? "" : " (" + values + ")");
  }

  /** Returns the values for {@code results.mustache}, or nothing if the card lacks this test. */
  private static List<?> results(JsonNode card, String title, JsonNode test, String caveat) {
    if (test.isMissingNode()) {
      return List.of();
    }
    JsonNode classes = test.path("classes");
    JsonNode data = card.path("data");
    String target =
        data.path("label").asText("value")
            + data.at("/target/unit").asText().replaceFirst(".+", " ($0)");
    return List.of(
        Map.of(
            "title", title,
            "samples", count(test.path("samples")),
            "caveat", caveat,
            "facts", scores(test),
            "classes", map(classes, CardPage::classRow),
            "thresholds", thresholds(classes),
            "confusion", confusion(test.path("confusion"), classes),
            "calibration", calibration(test.path("calibration"), classes.isEmpty() ? target : "")));
  }

  private static List<Fact> scores(JsonNode test) {
    String guess = test.has("accuracy") ? "the most frequent class" : "the mean";
    String baseline = number(test.path("guessing")) + ", by always predicting " + guess;
    int leftOut = test.path("leftOut").asInt();
    return present(
        new Fact("Accuracy", estimate(test.path("accuracy"))),
        new Fact("Mean absolute error", estimate(test.path("meanAbsoluteError"))),
        new Fact("Baseline", test.has("guessing") ? baseline : ""),
        new Fact("Predicted total / true total", number(test.path("totalRatio"))),
        new Fact("Mean confidence", number(test.path("meanConfidence"))),
        new Fact("AUC", number(test.path("auc"))),
        new Fact("Left out", leftOut == 0 ? "" : leftOut + " without a known label"));
  }

  private static Row classRow(JsonNode label) {
    return new Row(
        name(label),
        List.of(
            count(label.path("samples")),
            estimate(label.path("recall")),
            estimate(label.path("precision"))));
  }

  private static List<?> thresholds(JsonNode classes) {
    return classes
        .valueStream()
        .filter(label -> label.has("thresholds"))
        .map(
            label ->
                Map.of(
                    "label", name(label),
                    "argument", Shell.quoted(name(label)),
                    "rows", map(label.get("thresholds"), CardPage::thresholdRow)))
        .toList();
  }

  private static Row thresholdRow(JsonNode row) {
    return new Row(
        row.path("threshold").asText(),
        List.of(
            estimate(row.path("recall")),
            estimate(row.path("precision")),
            number(row.path("accuracy"))));
  }

  private static List<Row> confusion(JsonNode counts, JsonNode classes) {
    if (counts.isMissingNode() || classes.size() > MAX_CLASSES) {
      return List.of();
    }
    List<Row> rows = new ArrayList<>();
    for (int row = 0; row < classes.size(); row++) {
      double samples = Math.max(1, classes.get(row).path("samples").asInt());
      List<Object> cells = new ArrayList<>();
      for (int column = 0; column < classes.size(); column++) {
        JsonNode count = counts.path(row).path(column);
        cells.add(
            Map.of(
                "colour", column == row ? "leaf" : "bad",
                "share", Figures.decimals(Math.sqrt(count.asInt() / samples), 2),
                "count", count(count)));
      }
      rows.add(new Row(name(classes.get(row)), cells));
    }
    return rows;
  }

  /**
   * Places the bins in a reliability diagram of 100 x 100 units.
   *
   * @param target the name and unit of the regression target; empty for a classifier
   */
  private static List<?> calibration(JsonNode bins, String target) {
    if (bins.isMissingNode()) {
      return List.of();
    }
    DoubleSummaryStatistics range =
        (target.isEmpty()
                ? DoubleStream.of(0, 1)
                : bins.valueStream().flatMap(JsonNode::valueStream).mapToDouble(JsonNode::asDouble))
            .summaryStatistics();
    double min = range.getMin();
    double span = Math.max(range.getMax() - min, Double.MIN_NORMAL);
    Function<JsonNode, String> place =
        value -> Figures.decimals(100 * (value.asDouble() - min) / span, 1);
    IntFunction<String> label = at -> Notation.plain(Moments.rounded(min + span * at / 100, 3));
    List<?> ticks =
        IntStream.of(0, 50, 100).mapToObj(at -> Map.of("at", at, "text", label.apply(at))).toList();
    List<?> points =
        map(
            bins,
            bin ->
                Map.of(
                    "x", place.apply(bin.path("predicted")),
                    "y", place.apply(bin.path("value")),
                    "low", place.apply(bin.path("low")),
                    "high", place.apply(bin.path("high"))));
    return List.of(Map.of("target", target, "ticks", ticks, "bins", points));
  }

  /**
   * Formats a value with its confidence interval, as in {@code 0.775 (0.625 to 0.877)}; empty if
   * missing.
   */
  static String estimate(JsonNode of) {
    return of.isEmpty()
        ? ""
        : "%s (%s to %s)"
            .formatted(number(of.path("value")), number(of.path("low")), number(of.path("high")));
  }

  private static String number(JsonNode value) {
    return value.isNumber() ? Figures.digits(value.asDouble(), 3) : "";
  }

  private static String count(JsonNode value) {
    return Figures.count(value.asInt());
  }

  private static String name(JsonNode item) {
    return item.path("name").asText();
  }

  private static String list(JsonNode items, Function<JsonNode, String> text) {
    return String.join(", ", map(items, text));
  }

  private static <T> List<T> map(JsonNode items, Function<JsonNode, T> function) {
    return items.valueStream().map(function).toList();
  }

  private static List<Fact> present(Fact... facts) {
    return Stream.of(facts).filter(fact -> !fact.text().isEmpty()).toList();
  }

  private static String seen(JsonNode card) {
    if (card.at("/data/classes")
        .valueStream()
        .anyMatch(name -> name.asText().equals(Images.BACKGROUND))) {
      return "A square around one object. The model is unreliable on cameras that supplied no training photos.";
    }
    double ratio = 16.0 / 9 * card.at("/input/1").asInt() / card.at("/input/2").asInt();
    return card.at("/data/pictures/fit").asText("crop").equals("crop")
        ? "The middle of a picture, or of a region that you name. Of a 16:9 frame, %d %% is cut off."
            .formatted(Math.round(100 * (1 - Math.min(ratio, 1 / ratio))))
        : "The whole picture, or a region that you name.";
  }
}
