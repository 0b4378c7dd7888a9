package io.coppice.partner;

import io.coppice.common.Shell;
import io.coppice.consent.Clause;
import io.coppice.consent.PartnerFiles;
import io.coppice.consent.Recipe;
import io.coppice.consent.RunConsent;
import java.io.PrintWriter;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;

/** Prints the clauses of a run's start as one numbered list. Each begins with its consequence. */
record RunStartText(Question.RunStart start, PrintWriter out) {

  /**
   * Longer lines about preprocessing are truncated, because a column may list thousands of
   * categories.
   */
  private static final int MAX_LINE_CHARS = 2000;

  /** Prints everything but the last line, and returns that question. */
  String print() {
    List<Clause> clauses = start.clauses();
    out.printf("%nRun %s needs your consent. %s%n", start.run(), stage());
    if (start.stage() != Question.Stage.WITH_NOISE && start.data().isPresent()) {
      out.printf(
          "Without noise, the operator and the other partners may reconstruct %s from the sums.%n",
          samples());
    }
    if (clauses.isEmpty()) {
      out.println("You have said no to it before.");
    }
    for (int i = 0; i < clauses.size(); i++) {
      List<String> lines = text(clauses.get(i)).lines().toList();
      out.printf("%n%d. %s%n", i + 1, lines.getFirst());
      lines.stream().skip(1).forEach(line -> out.println("   " + line));
    }
    out.printf(
        "%nAfter a no, you stay out of this run. After a yes, you can still withdraw your consent.%n");
    return clauses.size() < 2
        ? "Do you accept this run?"
        : "Do you accept this run, with all %d points?".formatted(clauses.size());
  }

  private String stage() {
    return switch (start.stage()) {
      case WITH_NOISE -> "It has differential privacy.";
      case WITHOUT_NOISE -> "It has no differential privacy.";
      case STATISTICS ->
          "It collects noisy histograms for one training without differential privacy,"
              + System.lineSeparator()
              + "and your answer covers both.";
    };
  }

  private String samples() {
    return TerminalApprover.samples(start.data());
  }

  private String text(Clause clause) {
    return switch (clause) {
      case Clause.Quorum quorum -> text(quorum);
      case Clause.UnverifiedWeights _ -> unverifiedWeights();
      case Clause.OtherPartners set ->
          """
          The run has a new set of partners: %s.
          %sA yes holds for all runs with exactly these partners.
          """
              .formatted(names(set.partners()), bullets(exposure(set.differences())));
      case Clause.Keepers keepers -> text(keepers);
      case Clause.UnusualSettings settings -> text(settings);
      case Clause.UnusualNetwork network ->
          """
          Your response time could reveal a person, because the network is unusual.
          * It has unusual values for %s. Ask the operator why.
          * A crafted network can be slow for one chosen person, and noise does not hide that.
          """
              .formatted(names(network.settings()));
      case Clause.Repetition repetition -> repetition(repetition.concern());
      case Clause.Preprocessing changed -> text(changed);
    };
  }

  private static String text(Clause.Quorum clause) {
    return """
        Others may learn your update, because the training continues with any %d of %s.
        * Comparing sums with and without you can show your update to every reader of the log.
          That can reveal which rows, classes or faults are yours, and even whole rows.
        * The operator can pretend that you are away. The run also continues if you withdraw.
        * The operator and %d partners together can then compute your update exactly.
        A yes holds for all runs with these partners. To take it back, pass %s. A run that has
        begun may then continue without you, and its sums can still be compared with later ones.
        """
        .formatted(
            clause.quorum(),
            names(clause.partners()),
            clause.quorum() - 1,
            Shell.option("--quorum all", "quorum=\"all\""));
  }

  private String unverifiedWeights() {
    return start.stage() == Question.Stage.WITH_NOISE
        ? """
        Your response time could reveal a person, because the initial weights cannot be verified.
        * Crafted weights can be slow for one chosen person, and noise does not hide that.
        Accept this only if you trust their source. A yes also holds for the runs that continue this one.
        """
        : """
        A sum could show single %s, because the operator supplies the initial weights.
        * Coppice cannot tell crafted weights from honest ones.
        Accept this only if you trust their source. A yes also holds for the runs that continue this one.
        """
            .formatted(samples());
  }

  private static String text(Clause.Keepers clause) {
    return """
        The keepers %s together can read your updates, because you are not one of them.
        * Keepers decrypt the sums. Your updates stay secret if one of them is honest. Together they can
          also leave out the noise of differential privacy.
        * A single one can steer the model, also towards weights that reveal more of your data.
          So the operator should run none of them. Ask who does.
        * Each checks a part of the sums for you. With the operator, one can make you accept a wrong part.
          An audit finds that, but it cannot find a keeper that decrypts falsely.
        * With noise, a sum may lack partners. Comparing such sums can reveal averages of your data.
        A yes holds for all runs with these keepers. To take it back, change RELY to DISTRUST in %s.
        """
        .formatted(names(clause.keepers()), PartnerFiles.SETS);
  }

  private String text(Clause.UnusualSettings clause) {
    List<String> lines = new ArrayList<>();
    List<String> kept = new ArrayList<>();
    for (RunConsent.Change change : clause.changes()) {
      String now = Recipe.brief(change.now());
      if (change.before().equals(change.now())) {
        kept.add(change.key() + " " + now);
      } else {
        String before = Recipe.brief(change.before());
        lines.add(
            "%s (%s): %s. %s"
                .formatted(
                    change.meaning(),
                    change.key(),
                    now,
                    before.equals("unset")
                        ? "It is usually not set."
                        : "Your consent covers " + before + "."));
      }
    }
    if (!kept.isEmpty()) {
      lines.add("As in the earlier run, it also has %s.".formatted(names(kept)));
    }
    clause.risks().forEach(risk -> lines.add(risk(risk)));
    boolean isUnassessed = clause.risks().equals(List.of(Recipe.Risk.UNASSESSED));
    return (clause.risks().isEmpty()
                ? """
            The training has unusual settings. That can change how much the sums reveal, though no known attack needs these.
            %sAccept them if the operator can say why they are needed. \
            """
                : "The sums "
                    + (isUnassessed ? "may reveal" : "reveal")
                    + """
             more of your data than usual, because of the training's settings.
            %sAccept them only if you would trust the operator with that. \
            """)
            .formatted(bullets(lines))
        + "A yes also holds for the runs that continue this one.";
  }

  private String risk(Recipe.Risk risk) {
    return switch (risk) {
      case OTHER_NETWORK -> "With a wide network, one sum can show most %s.".formatted(samples());
      case LARGE_BATCH -> "With a large batch, one sum can show most %s.".formatted(samples());
      case FEW_STEPS -> "With few steps per round, one sum can show most %s.".formatted(samples());
      case LONG_TRAINING ->
          "Longer training reveals more about which %s were used.".formatted(samples());
      case FINE_BINS -> "Finer bins reveal sums over smaller groups of people.";
      case MORE_LAYERS ->
          "To cut the network and refit its layers, the run publishes exact sums over your photos for nearly every layer. With them, somebody who has a photo can tell more surely whether you used it.";
      case UNASSESSED ->
          "The run uses something that is newer than your consent, so Coppice cannot say what its sums reveal.";
      case MOMENTUM -> "More momentum reveals more about which %s were used.".formatted(samples());
    };
  }

  private static String repetition(RunConsent.Concern concern) {
    return switch (concern) {
      case FRESH_START ->
          "The training starts from fresh weights again. Each such start reveals more about the same data.";
      case BURST ->
          "At least %d other runs have trained this model within %d days. Each run on the same data reveals more."
              .formatted(RunConsent.BURST_RUNS, RunConsent.BURST_DAYS);
      case RECOUNT ->
          "The run counts the same people again, outside your privacy budget. Each repeat weakens the noise of the histograms.";
      case NO_NOISE, SETTINGS, WEIGHTS, BUDGET ->
          throw new IllegalArgumentException(concern.name());
    };
  }

  private static String text(Clause.Preprocessing clause) {
    return """
        The operator learns more about your data, because the run preprocesses them in a new way.
        %sThe full description is in %s.
        Ask the operator why it is needed. A yes holds for all runs with this preprocessing.
        """
        .formatted(
            bullets(clause.changes().stream().map(RunStartText::truncated).toList()),
            clause.file());
  }

  private static String truncated(String line) {
    return line.length() > MAX_LINE_CHARS ? line.substring(0, MAX_LINE_CHARS) + " ..." : line;
  }

  /** What the sums of a new set of partners show, given its differences from earlier sets. */
  static List<String> exposure(List<List<String>> differences) {
    List<String> lines = new ArrayList<>();
    for (List<String> changed : differences) {
      lines.add(
          "Comparing its sums with earlier ones shows what the data of %s add."
              .formatted(names(changed)));
    }
    if (!lines.isEmpty()) {
      lines.add(
          "Without differential privacy, that may show most of their rows, and their validation error.");
    }
    return lines;
  }

  private static String bullets(List<String> lines) {
    return lines.stream().map(line -> "* " + line + "\n").collect(Collectors.joining());
  }

  private static String names(List<String> names) {
    return String.join(", ", names);
  }
}
