package io.coppice.partner.card;

import com.fasterxml.jackson.databind.JsonNode;
import io.coppice.common.Diagnostic;
import io.coppice.common.Figures;
import io.coppice.common.PlainText;
import io.coppice.common.Resources;
import io.coppice.common.Shell;
import io.coppice.data.Moments;
import io.coppice.data.Notation;
import io.coppice.data.image.Images;
import io.coppice.run.view.RunView;
import java.util.DoubleSummaryStatistics;
import java.util.List;
import java.util.Locale;
import java.util.function.Function;
import java.util.function.ToDoubleFunction;
import java.util.stream.Collectors;
import java.util.stream.DoubleStream;
import java.util.stream.Stream;

/** A model card as one HTML file without scripts, so that people can mail and print it. */
final class CardPage {

  /** Nobody can read a larger confusion matrix. The JSON has it. */
  private static final int MAX_CLASSES = 30;

  private final StringBuilder html = new StringBuilder(Resources.text(CardPage.class, "card.html"));

  /** The name of the predicted number, with its unit. */
  private String target;

  String of(JsonNode card, String summary, List<Diagnostic> warnings) {
    JsonNode data = card.path("data");
    JsonNode columns = data.path("columns");
    target =
        data.path("label").asText("value")
            + data.at("/target/unit").asText().replaceFirst(".+", " ($0)");
    add(
        "<p class=soft>Model card%s</p>",
        card.has("own") ? ". Your own copy: it includes results on your data." : "");
    add("<h1>%s</h1>", card.path("run"));
    warnings.forEach(warning -> add("<p class=warning>%s</p>", warning));
    add("<p>%s</p><dl>", summary);
    fact(
        "Predicts",
        data.path("label").asText("label")
            + ": "
            + (data.has("target")
                ? "a number " + data.at("/target/unit").asText().replaceFirst(".+", "in $0")
                : list(data.path("classes"), JsonNode::asText)));
    fact(
        "Inputs",
        columns.isEmpty()
            ? list(card.path("input"), JsonNode::asText).replace(",", " x")
                + " values (channels, height, width)"
            : list(columns, CardPage::column));
    fact(
        "Trained by",
        list(
                card.path("trainers"),
                one ->
                    one.path("name").asText()
                        + (one.has("samples")
                            ? " (" + Figures.count(one.get("samples").asInt(), "sample") + ")"
                            : ""))
            + (card.path("trainedIn")
                    .asText(card.path("run").asText())
                    .equals(card.path("run").asText())
                ? ""
                : ", in the earlier run " + card.get("trainedIn").asText()));
    if (columns.isEmpty() && card.at("/input/1").asInt() > 1) {
      fact("Field of view", seen(card));
    }
    int window = card.at("/input/2").asInt();
    fact("Window", columns.isEmpty() || window < 2 ? "" : window + " successive rows");
    fact("Date", card.path("trained").asText().replaceFirst("T.*", ""));
    fact(
        "Network",
        card.path("network").asText()
            + ", "
            + Figures.count(card.path("activeParameters").asLong(), "active parameter"));
    size(card);
    fact("Remarks", card.path("assessment").asText());
    add("</dl>");
    JsonNode own = card.path("own");
    boolean isUnseen = own.path("unseen").asBoolean();
    if (isUnseen) {
      results("On your test data", own, "");
    }
    results(
        "On the run's test data",
        card.path("public"),
        "The operator or the agents measured these results; an audit cannot verify them."
            + (card.at("/public/choseRound").asBoolean() ? " " + RunView.CHOSEN_BY_SCORE : "")
            + (card.has("adapted") ? " They describe the common model, before it was adapted." : "")
            + (card.at("/public/prunedSince").asBoolean()
                ? " The model was pruned once more after this test."
                : ""));
    if (card.has("validation")) {
      add(
          "<h2>On the partners' held-out rows</h2><p>The common model has %s; guessing has 1.</p>",
          card.get("validation"));
    }
    if (own.path("training").asBoolean()) {
      results(
          "On your training data",
          own,
          "If the model was trained on them, expect worse results on new data.");
    } else if (!isUnseen) {
      results(
          "On your data",
          own,
          "If the model was trained on any of them, expect worse results on new data.");
    }
    if (!card.has("own")) {
      add(
          "<p class=soft>To compare thresholds and to see the calibration, add <code>--data</code> with labelled samples to <code>coppice result</code> or <code>coppice model export</code>.</p>");
    }
    savings(card.path("pruning"));
    add("<h2>Privacy and origin</h2><dl>");
    if (card.has("secureAggregation")) {
      fact(
          "Updates",
          card.get("secureAggregation").asBoolean()
              ? "Secure aggregation: the log shows only the sums of the partners' updates."
              : "No secure aggregation: anyone who reads the log sees each agent's updates.");
    }
    fact(
        "Training data",
        card.path("privacy").asText().isEmpty()
            ? "No differential privacy: the model may reveal individual records, and the log of its run even more so."
            : card.get("privacy").asText());
    fact("Lineage", list(card.path("lineage"), JsonNode::asText).replace(", ", " ← "));
    fact("Seal of the run", card.path("seal").asText());
    fact("SHA-256 of the file", card.path("sha256").asText());
    fact("Verification", card.path("verification").asText());

    return html + "</dl>\n";
  }

  private void size(JsonNode card) {
    double density = card.path("density").asDouble(Double.NaN);
    if (card.has("width")) {
      fact("Width", card.get("width").asInt() + " neurons per layer");
    } else if (!Double.isNaN(density)) {
      fact(
          "Density",
          density == 1
              ? "100 %, not pruned"
              : Figures.decimals(100 * density, 1) + " % of the weights are left after pruning");
    }
    fact("File size", Figures.bytes(card.path("bytes").asLong()));
    fact(
        "Time per answer",
        Figures.digits(1000 * card.path("secondsPerAnswer").asDouble(), 2)
            + " ms or less with Coppice, on the machine that wrote this card");
  }

  private void savings(JsonNode savings) {
    if (!savings.path("rows").isEmpty()) {
      add("<h2>What pruning saved</h2><p class=soft>%s</p>", savings.path("note"));
      add("<figure><table><tr class=soft><th><th>this run<th>unpruned<th>ratio");
      for (JsonNode row : savings.get("rows")) {
        add("<tr><th>%s", row.path("name"));
        row.path("texts").forEach(text -> add("<td>%s", text));
      }
      add("</table></figure>");
    }
  }

  private static String column(JsonNode column) {
    JsonNode knots = column.at("/ramps/knots");
    String values =
        knots.isEmpty()
            ? list(column.path("values"), JsonNode::asText)
            : Notation.plain(knots.get(0).asDouble())
                + " to "
                + Notation.plain(knots.get(knots.size() - 1).asDouble());
    return column.path("name").asText() + (values.isEmpty() ? "" : " (" + values + ")");
  }

  private void results(String title, JsonNode test, String caveat) {
    if (test.isMissingNode()) {
      return;
    }
    add(
        "<h2>%s</h2><p class=soft>%,d samples. %s Brackets and error bars show 95 %% confidence intervals, assuming independent samples.</p><dl>",
        title, test.path("samples").asInt(), caveat);
    fact("Accuracy", estimate(test.path("accuracy")));
    fact("Mean absolute error", estimate(test.path("meanAbsoluteError")));
    fact(
        "Baseline",
        test.has("guessing")
            ? number(test.get("guessing"))
                + (test.has("accuracy")
                    ? ", by always predicting the most frequent class"
                    : ", by always predicting the mean")
            : "");
    fact("Predicted total / true total", number(test.path("totalRatio")));
    fact("Mean confidence", number(test.path("meanConfidence")));
    fact("AUC", number(test.path("auc")));
    fact(
        "Left out",
        test.path("leftOut").asInt() == 0 ? "" : test.get("leftOut") + " without a known label");
    add("</dl>");
    JsonNode classes = test.path("classes");
    if (!classes.isEmpty()) {
      add("<figure><table><tr class=soft><th>class<th>samples<th>recall<th>precision");
      classes.forEach(
          one ->
              add(
                  "<tr><th>%s<td>%,d<td>%s<td>%s",
                  one.path("name"),
                  one.path("samples").asInt(),
                  estimate(one.path("recall")),
                  estimate(one.path("precision"))));
      add("</table></figure>");
    }
    classes.valueStream().filter(one -> one.has("thresholds")).forEach(this::thresholds);
    add("<div class=pictures>");
    if (test.has("confusion") && classes.size() <= MAX_CLASSES) {
      confusion(test.get("confusion"), classes);
    }
    if (test.has("calibration")) {
      calibration(test.get("calibration"), classes.isEmpty());
    }
    add("</div>");
  }

  private void thresholds(JsonNode label) {
    add(
        "<figure><figcaption>With <code>coppice predict --threshold %s=P</code>, this class is predicted once its probability reaches P.</figcaption>",
        Shell.quoted(label.path("name").asText()));
    add(
        "<table><tr class=soft><th>threshold P<th>recall of %s<th>precision<th>overall accuracy",
        label.path("name"));
    for (JsonNode row : label.get("thresholds")) {
      add(
          "<tr><th>%s<td>%s<td>%s<td>%s",
          row.path("threshold"),
          estimate(row.path("recall")),
          estimate(row.path("precision")),
          number(row.path("accuracy")));
    }
    add("</table></figure>");
  }

  private void confusion(JsonNode counts, JsonNode classes) {
    add(
        "<figure><figcaption>Confusion matrix: number of samples by true class (rows) and predicted class (columns).</figcaption><table class=matrix><tr><th>");
    classes.forEach(one -> add("<th>%s", one.path("name")));
    for (int row = 0; row < classes.size(); row++) {
      add("<tr><th>%s", classes.get(row).path("name"));
      double samples = Math.max(1, classes.get(row).path("samples").asInt());
      for (int c = 0; c < classes.size(); c++) {
        int count = counts.path(row).path(c).asInt();
        add(
            "<td style='--colour: var(--%s); --share: %.2f'>%,d",
            c == row ? "leaf" : "bad", Math.sqrt(count / samples), count);
      }
    }
    add("</table></figure>");
  }

  private void calibration(JsonNode bins, boolean areNumbers) {
    DoubleSummaryStatistics range =
        (areNumbers
                ? bins.valueStream().flatMap(JsonNode::valueStream).mapToDouble(JsonNode::asDouble)
                : DoubleStream.of(0, 1))
            .summaryStatistics();
    double span = Math.max(range.getMax() - range.getMin(), Double.MIN_NORMAL);
    ToDoubleFunction<JsonNode> place = value -> 100 * (value.asDouble() - range.getMin()) / span;
    add(
        """
   <figure><figcaption>Calibration: below the diagonal, the model %s.</figcaption>
   <svg viewBox='-16 -110 128 126' role=img aria-label='Reliability diagram'>
   <path d='M0 -100V0H100'/><path d='M0 0L100 -100' stroke-dasharray='2'/>
   <text x=50 y=14>%s</text><text x=50 y=-11 transform='rotate(-90)'>%s</text>""",
        areNumbers ? "predicts too much" : "is overconfident",
        areNumbers ? "predicted " + target : "predicted probability",
        areNumbers ? "observed " + target : "observed accuracy");
    for (int at = 0; at <= 100; at += 50) {
      add(
          "<text x=%d y=8>%s</text><text x=%1$d y=-5 transform='rotate(-90)'>%2$s</text>",
          at, Notation.plain(Moments.rounded(range.getMin() + span * at / 100, 3)));
    }
    for (JsonNode bin : bins) {
      add(
          "<path class=bin d='M%.1f -%.1fV-%.1f'/><circle class=bin r=1.2 cx='%1$.1f' cy='-%4$.1f'/>",
          Stream.of("predicted", "low", "high", "value")
              .map(bin::path)
              .map(place::applyAsDouble)
              .toArray());
    }
    add("</svg></figure>");
  }

  /** Such as {@code 0.775 (0.625 to 0.877)}; empty if there is none. */
  static String estimate(JsonNode of) {
    return of.isEmpty()
        ? ""
        : "%s (%s to %s)"
            .formatted(number(of.path("value")), number(of.path("low")), number(of.path("high")));
  }

  private static String number(JsonNode value) {
    return value.isNumber() ? Figures.digits(value.asDouble(), 3) : "";
  }

  private static String list(JsonNode items, Function<JsonNode, String> text) {
    return items.valueStream().map(text).collect(Collectors.joining(", "));
  }

  private void fact(String name, String text) {
    if (!text.isEmpty()) {
      add("<dt>%s<dd>%s", name, text);
    }
  }

  /**
   * Strangers choose the names, so all texts are escaped. None of theirs may go into an attribute.
   */
  private void add(String format, Object... values) {
    Object[] escaped =
        Stream.of(values)
            .map(value -> value instanceof JsonNode node ? node.asText() : value)
            .map(
                value ->
                    value instanceof String text
                        ? PlainText.line(text).replace("&", "&amp;").replace("<", "&lt;")
                        : value)
            .toArray();
    html.append(String.format(Locale.ROOT, format, escaped)).append('\n');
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
