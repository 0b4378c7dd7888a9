package io.coppice.partner;

import io.coppice.common.Figures;
import io.coppice.consent.Recipe;
import io.coppice.data.DataKind;
import io.coppice.data.Notation;
import io.coppice.protocol.Role;
import io.coppice.protocol.privacy.GaussianAccountant;
import io.coppice.protocol.relay.NoiseTerms;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.Reader;
import java.io.StringWriter;
import java.io.Writer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/** Prints the consent questions of {@code coppice join}, and reads the answers line by line. */
public final class TerminalApprover implements Approver {

  private final BufferedReader in;
  private final PrintWriter out;

  /** Output that waits for the answer to the open question; null while no question is open. */
  private @Nullable List<Runnable> held;

  /**
   * Creates an approver that talks to a person through these streams.
   *
   * @param in the answers, one per line. After the end of the input, questions stay unanswered
   * @param out the writer for the questions; it must flush after each line
   */
  public TerminalApprover(Reader in, PrintWriter out) {
    this.in = new BufferedReader(in);
    this.out = out;
  }

  @Override
  public Optional<Boolean> approve(Question question) {
    hold();
    try {
      String prompt = explain(question);
      if (question instanceof Question.Noise) { // differential privacy stays on by default
        return line(prompt + " [Y/n]").map(line -> !line.matches("no?"));
      }
      return line(prompt + " [y/N]").map(line -> line.startsWith("y"));
    } finally {
      release();
    }
  }

  @Override
  public synchronized void noteAnswered(Question question) {
    out.println(explain(question) + " You have said yes in advance.");
  }

  /**
   * Runs an action that prints. While a question is open, the action waits for the answer, so that
   * the question stays the last thing on the screen. Any thread may call this, and does not wait.
   */
  public synchronized void whenAnswered(Runnable print) {
    if (held == null) {
      print.run();
    } else {
      held.add(print);
    }
  }

  /** Like {@link #whenAnswered}, but skips the action while a question is open. */
  public synchronized void unlessAsking(Runnable print) {
    if (held == null) {
      print.run();
    }
  }

  /**
   * Returns a writer to this approver's output that prints {@linkplain #whenAnswered between
   * questions}.
   */
  public PrintWriter waitingWriter() {
    Writer lines =
        new StringWriter() {
          @Override
          public void flush() {
            String text = toString();
            getBuffer().setLength(0);
            whenAnswered(() -> out.printf("%s", text));
          }
        };
    return new PrintWriter(lines, true);
  }

  private synchronized void hold() {
    held = new ArrayList<>();
  }

  private synchronized void release() {
    List<Runnable> waiting = Objects.requireNonNull(held);
    held = null;
    waiting.forEach(Runnable::run);
  }

  /** Prints what a question is about, and returns its last line. */
  private String explain(Question question) {
    return switch (question) {
      case Question.KeyCheck keys -> explain(keys);
      case Question.Participation first -> explain(first);
      case Question.Renewal _ -> explainRenewal();
      case Question.Noise noise -> explain(noise);
      case Question.OnePerPerson people -> explain(people);
      case Question.NoPeople machines -> explain(machines);
      case Question.Columns columns -> explain(columns);
      case Question.RunStart start -> new RunStartText(start, out).print();
      case Question.NoiseException exception -> explain(exception);
      case Question.Limit limit -> explain(limit);
      case Question.OperatorWeights _ -> explainWeights();
      case Question.OwnLoop _ -> explainOwnLoop();
      case Question.Buffers buffers -> explain(buffers);
      case Question.NewPartners set -> explain(set);
      case Question.Keeping keeping -> explain(keeping);
    };
  }

  /**
   * Asks whether personalised models, which can reveal training rows, may be copied to a shared
   * directory. Returns false if nobody answers. Meant only for Coppice's own commands.
   */
  public boolean sharesAdapted(Path directory) {
    out.printf(
        """

        The model that you keep is usually personalised with your data. It answers better than the common
        model, but noise does not protect your data in it, so its readers can learn about single rows.
        It is made again when your data change, and comparing two versions can reveal who came or left.
        After a no, %s gets the common model. To be asked again, give '--share none' once.
        """,
        directory);
    return line("Share your personalised models there? [y/N]").orElse("").startsWith("y");
  }

  /**
   * Asks whether to delete these personalised models. Returns false if nobody answers. Meant only
   * for Coppice's own commands.
   */
  public boolean deletesPersonal(List<Path> files) {
    out.printf("%nThese personal models were made from your rows, and can reveal them:%n");
    files.forEach(file -> out.println("  " + file));
    return line("Delete them, and use the common models instead? [y/N]").orElse("").startsWith("y");
  }

  private String explainRenewal() {
    out.printf("%nYou have withdrawn your consent, so no run uses your data.%n");
    out.println("After a yes, your earlier answers count again, also for unfinished runs.");
    return "Do you agree to take part again?";
  }

  private String explain(Question.Noise noise) {
    out.printf(
        """

        Differential privacy adds noise to the training, which limits what anybody can learn about a
        single person. It costs accuracy, and much of it if the partners have few people.
        %s
          yes  Choose this for data about people. A run without noise then needs your separate consent.
          no   Choose this for machine data, or if all partners trust each other. The operator and the
               other partners may then be able to reconstruct your %s, especially after a partner
               has left. A no holds only for this kind of data.
        Either way, runs with noise may use your privacy budget, by default epsilon %d in all.
        """,
        noise
            .data()
            .map(TerminalApprover::limitsOfNoise)
            .orElse("A network with batch normalisation cannot have noise."),
        samples(noise.data()),
        NoiseTerms.DEFAULT_LIMIT);
    return "Do runs need differential privacy?";
  }

  private static String limitsOfNoise(DataKind data) {
    return switch (data) {
      case TABLE, UNNAMED_ROWS -> "A table needs about 1,000 people over all partners.";
      case WINDOWS ->
          "Windows cannot have noise if they overlap, or if no column says whose they are.";
      case SIGNALS -> "Signals need far more than 1,000 people over all partners.";
      case IMAGES ->
          """
          The default model for photos cannot have noise. After a yes, the operator must ask you for an
          exception, or choose a small network, which needs far more than 1,000 people.\
          """;
    };
  }

  private String explain(Question.OnePerPerson people) {
    out.printf(
        """

        Differential privacy must know which %s belong to one person, and your data do not say that.
        Somebody with several, such as a patient with five visits, would be far less protected than
        epsilon says. After a no, you stay out of runs with noise, and learn how to group them.
        """,
        samples(people.data()));
    return "Is each of your %s from a different person, or from nobody?"
        .formatted(samples(people.data()));
  }

  private String explain(Question.NoPeople machines) {
    out.println(
        """

        Your data.yaml says 'people: none'. Runs without differential privacy then need 50 samples
        instead of 50 people. So their sums can reveal the readings and faults of a single machine,
        and when it was added or removed. Say no if a row can be traced to a person, such as a driver.\
        """);
    out.printf(
        "A yes counts only for a table with these columns: %s.%n",
        Figures.list(machines.claim().columns(), 20));
    if (machines.waivesNoise()) {
      out.println(
          """
          After a yes, you do not require differential privacy, so the operator and the other partners
          may be able to reconstruct rows. To require it anyway, add --noise required.\
          """);
    }
    return "Do your rows describe no people, and do you accept that?";
  }

  private String explain(Question.Columns columns) {
    out.printf(
        "%nYour consent was for another kind of data. With %s, this also leaves your machine:%n",
        columns.data() == DataKind.TABLE ? "a table" : "a time series");
    printDisclosures(columns.data());
    if (columns.data() == DataKind.TABLE) {
      out.printf("Without differential privacy, a table's defaults are %s.%n", Recipe.TABLE_LIMITS);
    }
    return "Do you agree?";
  }

  /** Prints what runs publish about such data, besides the sums of updates. */
  private void printDisclosures(DataKind data) {
    if (data == DataKind.IMAGES) {
      out.println(
          "  * With a pretrained network, sums of your images' features instead, also for each class.");
    }
    if (!data.hasColumnNames()) {
      out.println("  * The operator can learn what is shown above about your labels.");
      return;
    }
    out.println(
        "  * Histograms of your columns, with noise. Only their sum over the partners can be read.");
    out.println(
        data == DataKind.TABLE
            ? "  * Likewise the model's mean errors, also on a part of your rows that is held out for validation."
            : "  * Likewise the model's mean errors, if a run holds out some of your rows for validation.");
    out.println(
        "  * The operator can learn the columns, classes and categories that are shown above.");
  }

  static String samples(Optional<DataKind> data) {
    return data.map(DataKind::exposed).orElse("samples");
  }

  private String explain(Question.NoiseException asked) {
    boolean isStatistics = asked.stage() == Question.Stage.STATISTICS;
    out.printf(
        "%nYou require differential privacy, but run %s %s.%n",
        asked.run(), isStatistics ? "prepares a training without it" : "has none");
    out.printf(
        "Without noise, the operator and the other partners may reconstruct %s from the sums.%n",
        samples(asked.data()));
    if (!isStatistics) {
      return "Do you make an exception for this run?";
    }
    out.println(
        "The histograms before the training have noise, and spend a part of your privacy budget.");
    return "Do you make an exception for these statistics, and for one training?";
  }

  private String explain(Question.Limit limit) {
    String needed = Notation.plain(limit.needed(), 4);
    out.printf(
        "%nRun %s has differential privacy. Epsilon limits what all such runs together reveal about a person.%n",
        limit.run());
    out.println(
        limit.limit() == 0
            ? "Within your limit, usual runs need no further consent, even if partners leave."
            : "Your limit is %s, and this run would exceed it."
                .formatted(Notation.plain(limit.limit(), 4)));
    out.printf(
        "With %s, the best guess whether a person was in your data is right at most %s of the time; chance is 50 %%.%n",
        needed, rightGuesses(limit.needed()));
    return "Do you allow epsilon " + needed + " in all?";
  }

  private static String rightGuesses(double epsilon) {
    return GaussianAccountant.rightGuessesText(GaussianAccountant.muSquared(epsilon));
  }

  private String explain(Question.KeyCheck keys) {
    out.printf("%nCall the other partners. Each one reads out the words next to its own name.%n");
    out.printf(
        "The words stand for their keys, and prove that the operator has invented no partner.%n%n");
    print(keys.partners());
    if (keys.partners().stream().anyMatch(key -> Role.KEEPER_ONLY.includes(key.partner()))) {
      out.printf(
          "%nA single keeper can steer the model, also towards weights that reveal more of your data.%n"
              + "So the operator should run no keeper without data. Ask who does.%n");
    }
    if (!keys.former().isEmpty()) {
      out.printf("%nThese partners have left. A partner who knew them reads out their words:%n%n");
      print(keys.former());
    }
    return "\nDid you hear the same words from everybody?";
  }

  private String explain(Question.Participation first) {
    out.printf(
        """

        What you agree to
          %s train models together, until you stop this command.

        What leaves this machine
          * In each round, the change of the model after training on your data. It is encrypted, so
            that only the sum over the partners can be read (secure aggregation).
        """,
        names(first.partners()));
    first.data().ifPresent(this::printDisclosures);
    out.println("  Your files stay here.");
    out.printf("%nWhich runs you join without being asked%n");
    out.println("  * With differential privacy: " + runsWithNoise(first.limit()));
    out.println("  * Without it: " + runsWithoutNoise(first));
    if (first.data().equals(Optional.of(DataKind.TABLE))) {
      // This consent also covers the default settings of runs without differential privacy. Show
      // them even to an owner who requires it, because that owner may make an exception later.
      out.printf(
          first.requiresNoise()
              ? "    If you make an exception later, a table's defaults are%n    %s.%n"
              : "    A table's defaults are %s.%n",
          Recipe.TABLE_LIMITS);
    }
    out.printf(
        """

        What can still be learned about your data
          * If you join late or leave, comparing the sums reveals averages, such as those of your labels.
          * %s
          * Without differential privacy, sums may reveal whole %s, and whether a %s was
            in your data. Deleting a record later does not undo that.

        """,
        whoReadsUpdates(first),
        samples(first.data()),
        first.describesNoPeople() ? "machine" : "person");
    return "Do you agree?";
  }

  private static String whoReadsUpdates(Question.Participation first) {
    List<String> ways = new ArrayList<>();
    first
        .quorum()
        .ifPresent(
            least ->
                ways.add(
                    "You accept a quorum of %d, so comparing sums can show your update to every reader of the log."
                        .formatted(least)));
    ways.add(
        first.runsKeeper()
            ? "If all other partners collude, they can subtract their updates from the sum, and see yours."
            : "You run no keeper, so a run's keepers together can read your update. Two of them may be all there are.");
    return String.join(System.lineSeparator() + "  * ", ways);
  }

  private static String runsWithNoise(double limit) {
    if (limit == 0) {
      return "none, until you have agreed to a limit for epsilon.";
    }
    return Double.isInfinite(limit)
        ? "all usual ones. You have set no limit, so many runs together guarantee nothing."
        : ("usual ones, up to a total epsilon of %s (--max-epsilon). An attacker's best guess%n"
                + "    whether a record was in your data is then right at most %s of the time; chance is 50 %%.")
            .formatted(Notation.plain(limit, 4), rightGuesses(limit));
  }

  private static String runsWithoutNoise(Question.Participation first) {
    if (first.requiresNoise()) {
      return "none.";
    }
    return first.trustsOperator()
        ? "all, if you trust the operator to choose weights and settings."
        : "one model with the default settings, and its weekly or monthly updates.";
  }

  private String explain(Question.NewPartners set) {
    out.printf("%nA new set of partners: %s.%n", names(set.partners()));
    RunStartText.exposure(set.differences()).forEach(out::println);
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

  private String explain(Question.Keeping keeping) {
    out.printf(
        """

        You run a keeper for %s. It helps to decrypt their sums, and reads no data here.
          * Their updates stay secret if one keeper is honest, so give the operator no access to this machine.
          * Each round waits for this machine, so keep it online.
        """,
        names(keeping.partners()));
    return "Do you agree?";
  }

  private String explainWeights() {
    out.println(
        """

          The operator supplies the initial weights of your network. Crafted weights could hide a backdoor.
          Without differential privacy, they could also make a sum show single samples. With it, your
          response time could reveal a person. A yes covers only the weights, and only your own network.\
          """);
    return "Do you trust the operator with the initial weights?";
  }

  private String explainOwnLoop() {
    out.println(
        """

        Your script trains with its own loop (train= or client=). You lose these protections of loss=:
          * Coppice cannot add differential privacy, so you only take part in runs without it. The operator
            and the other partners may then reconstruct samples. A yes allows that only for this script.
          * It cannot limit your batches and learning rate. Few or small batches, a large rate, or a
            sampler that repeats rare samples can make the sum of updates show single samples.
          * It does not draw your batches in secret. With a fixed seed, comparing two runs can show
            your update.
          * It does not leave out rare classes, clip extreme values, or check that inputs are scaled.
          * It holds back new samples only if your function trains on nothing but the data that it gets.
          * It cannot tell a Flower client's buffers from its weights, so they are sent without a question.
            A buffer that stores inputs or features, such as a queue, reveals those samples.
        Private runs still encrypt your update, so that only the sum over the partners can be read.\
        """);
    return "Do you agree to train with your own loop?";
  }

  private String explain(Question.Buffers buffers) {
    out.printf(
        """

        Your network has buffers that do not belong to batch normalisation: %s.
        They are averaged like weights, and all partners and the operator can read the average.
        A buffer that stores inputs or features, such as a queue, then reveals those samples.
        To keep a buffer on this machine, all partners must register it with persistent=False.
        """,
        names(buffers.names()));
    return "Do you agree to send these buffers?";
  }

  private void print(List<Question.KeyCheck.Key> keys) {
    int width = keys.stream().mapToInt(key -> key.partner().length()).max().orElse(1);
    for (var key : keys) {
      out.printf(
          "  %-" + width + "s  %s%s%s%n",
          key.partner(),
          key.words(),
          Role.KEEPER_ONLY.includes(key.partner()) ? "   (keeper without data)" : "",
          key.isReadHere() ? "   <- you read these" : "");
    }
  }

  private static String names(List<String> partners) {
    return String.join(", ", partners);
  }

  /** Prints a question and reads the answer; empty if there is no input. */
  private Optional<String> line(String question) {
    out.println(question); // ends the line, so that a log or a notebook shows it at once
    try {
      while (System.console() != null && System.console().isTerminal() && in.ready()) {
        in.readLine(); // discards what was typed before the question
      }
      return Optional.ofNullable(in.readLine()).map(line -> line.strip().toLowerCase(Locale.ROOT));
    } catch (IOException e) {
      return Optional.empty(); // a background process cannot read the terminal
    }
  }
}
