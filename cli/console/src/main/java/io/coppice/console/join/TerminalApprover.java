package io.coppice.console.join;

import io.coppice.consent.Budget;
import io.coppice.partner.Approver;
import io.coppice.partner.Question;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.Reader;
import java.util.List;
import java.util.Locale;
import java.util.Optional;

/** Puts a partner's questions into sentences, and reads the answers. */
public final class TerminalApprover implements Approver {

  /** Characters of a line in a question. A column may have thousands of categories. */
  private static final int LONGEST_LINE = 2000;

  private final BufferedReader in;
  private final PrintWriter out;

  public TerminalApprover(Reader in, PrintWriter out) {
    this.in = new BufferedReader(in);
    this.out = out;
  }

  @Override
  public Optional<Boolean> approve(Question question) {
    String prompt =
        switch (question) {
          case Question.KeyCheck keys -> explain(keys);
          case Question.Participation first -> explain(first);
          case Question.OperatorWeights _ -> explainWeights();
          case Question.NewPartners set -> explain(set);
          case Question.Keepers keepers -> explain(keepers);
          case Question.Preprocessing changed -> explain(changed);
        };
    return line(prompt + " [y/N]").map(line -> line.startsWith("y"));
  }

  @Override
  public Optional<String> maxEpsilon() {
    out.println(
        """

        A run has differential privacy: noise protects single records. Such runs need no further
        question, even with fewer partners or other weights. Comparing them can still show what your
        data add on average. Add the word 'always' to stay away from all other runs.\
        """);
    while (true) {
      Optional<String> answer =
          line(
              "How much may all such runs together reveal about one record? 1: very little,"
                  + " 8: usual, none: no limit  [8]");
      try {
        answer.ifPresent(Budget.Limit::parse);
        return answer;
      } catch (IllegalArgumentException e) {
        out.println(e.getMessage());
      }
    }
  }

  private String explain(Question.KeyCheck keys) {
    out.printf("%nCall the other partners. Each one reads out the words next to its own name:%n%n");
    print(keys.partners());
    if (!keys.former().isEmpty()) {
      out.printf("%nThese have left. A partner who knew them reads out their words:%n%n");
      print(keys.former());
    }
    return "\nDid you hear the same words from everybody?";
  }

  private String explain(Question.Participation first) {
    out.printf(
        """

          What you agree to:
            who    %s train one model together.
            what   In each round, this machine trains the model on your data. It sends the change of
                   the model, hidden under random numbers. Only the sum of all changes can be read.
                   For a table, it sends statistics in the same way: counts of values, and the words
                   that at least five of your people have. Their sums have no noise.
            data   Your data never leave this machine. Runs read them as shown above, and the operator
                   can learn that schema. The first run that fits it sets all classes, words and the
                   scaling. Other preprocessing needs another yes.
            when   In every private run of these partners, until you stop this command.
            risk   If you join later than others, or leave, sums with and without you can be compared.
                   That shows what your data add on average, such as the share of each class.
                   Without differential privacy, somebody who has a person's row or photo may find out
                   whether it was used. For photos, that can be certain. A hostile operator can even
                   rebuild whole rows from the sums, without another question (docs/privacy.md).
            script A Python script prepares its data itself, and sends no statistics.
          """,
        names(first.partners()));
    return "Do you agree?";
  }

  private String explain(Question.NewPartners set) {
    out.printf("%nA new set of partners: %s.%n", names(set.partners()));
    for (List<String> changed : set.differences()) {
      out.printf(
          "Comparing its sums with earlier ones shows what the data of %s add.%n", names(changed));
    }
    set.keys().ifPresent(this::explain);
    if (!set.returning().isEmpty()) {
      out.printf(
          "These keys were withdrawn, and are back: %s. A restored backup does that, too.%n"
              + "Call these partners. Agree only if they have joined again, and have never lost that key.%n",
          names(set.returning()));
    }
    return set.keys().isEmpty()
        ? "Do you agree to train with this set?"
        : "\nDid you hear the same words, and do you agree to train with this set?";
  }

  private String explain(Question.Keepers keepers) {
    out.printf(
        """

        Run %s has no keeper of yours. Its keepers are %s.
          trust  Your updates stay secret if one of them is honest. Together they can read your
                 updates, and leave out the noise of differential privacy.
          checks You download few updates of others. So these keepers check in your place that the
                 operator crafts no model. A keeper with --verify false does not.
          sums   Without noise, each sum has all partners. With noise, some may be away.
                 Comparing such sums can show what your data add on average.
          when   In all runs that have these keepers, with the keys that you have compared.
        """,
        keepers.run(), names(keepers.keepers()));
    return "Do you rely on these keepers?";
  }

  private String explain(Question.Preprocessing changed) {
    out.printf("%nRun %s preprocesses your data in a new way:%n", changed.run());
    for (String line : changed.changes()) {
      out.println(
          "  " + (line.length() > LONGEST_LINE ? line.substring(0, LONGEST_LINE) + " ..." : line));
    }
    out.printf("All of it is in %s.%n", changed.file());
    out.println("Each new way lets the operator learn more about your data. Ask why it is needed.");
    return "Do you agree to this preprocessing?";
  }

  private String explainWeights() {
    out.println(
        """

          The operator may bring a network with weights of its own. Somebody who crafts such weights
          could make a sum show single samples. Models that you have trained together need no such trust,
          and neither does the pretrained MobileNet.\
          """);
    return "Do you trust the operator with that?";
  }

  private void print(List<Question.KeyCheck.Key> keys) {
    int width = keys.stream().mapToInt(key -> key.partner().length()).max().orElse(1);
    for (var key : keys) {
      out.printf(
          "  %-" + width + "s  %s%s%n",
          key.partner(),
          key.words(),
          key.isReadHere() ? "   <- you read these" : "");
    }
  }

  private static String names(List<String> partners) {
    return String.join(", ", partners);
  }

  /** Empty if there is nobody to ask. */
  private Optional<String> line(String question) {
    out.println(question); // news may follow before the answer
    try {
      while (System.console() != null && System.console().isTerminal() && in.ready()) {
        in.readLine(); // typed days ago, so it is no answer
      }
      return Optional.ofNullable(in.readLine()).map(line -> line.strip().toLowerCase(Locale.ROOT));
    } catch (IOException e) {
      return Optional.empty(); // the process is in the background
    }
  }
}
