package io.coppice.partner;

import io.coppice.consent.Agreements;
import io.coppice.consent.Budget;
import io.coppice.consent.PartnerHome;
import io.coppice.consent.PartnerSets;
import io.coppice.consent.PreprocessingConsent;
import io.coppice.run.RunDefinition;
import io.coppice.run.ledger.RunState;
import io.coppice.run.log.Log;
import io.coppice.run.relay.KeyWords;
import io.coppice.run.relay.RelayTransport;
import io.coppice.run.settings.Settings;
import io.coppice.run.user.UserError;
import io.coppice.schemas.Contributor;
import io.coppice.schemas.Partner;
import io.coppice.schemas.Signatures;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.PrintWriter;
import java.nio.charset.Charset;
import java.time.Duration;
import java.util.Collections;
import java.util.Formatter;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Asks a partner what only people can know, and remembers the answers. */
public final class Questions {

  private static final String KEPT =
      "The question is kept: run 'coppice join' in a terminal. Other runs continue.";

  /** Characters of a line in a question. A category may have thousands of words. */
  private static final int LONGEST_LINE = 2000;

  private final PartnerHome home;
  private final PartnerSets sets;
  private final Log log;
  private final PrintWriter out;
  private final BufferedReader in =
      new BufferedReader(new InputStreamReader(System.in, Charset.defaultCharset()));

  /** The subjects of all questions so far. A "no" counts until the next start. */
  private final Set<List<?>> asked = new HashSet<>();

  /** They take long to compute, on purpose. */
  private final Map<Partner, String> keyWords = new HashMap<>();

  public Questions(PartnerHome home, Log log, PrintWriter out) {
    this.home = home;
    this.sets = new PartnerSets(home);
    this.log = log;
    this.out = out;
  }

  /** Asks what a new partner must answer before it takes part. Later starts wait for nothing. */
  public void askFirst() throws InterruptedException {
    if (!home.hasConsented()) {
      Set<Partner> partners = awaitPartners();
      Set<Partner> former = showWords(partners);
      if (!isYes("\nDid you hear the same words from everybody?")) {
        throw UserError.failed(
            "Then somebody may be listening, or pretend to be a partner: tell the operator. ");
      }
      askConsent(partners);
      agree(partners, former);
      home.remember(PartnerHome.CONSENT, true);
    }
    askAboutNetworks();
  }

  private Set<Partner> awaitPartners() throws InterruptedException {
    for (List<String> told = List.of(); ; Thread.sleep(Duration.ofSeconds(1))) {
      List<String> invited = invited();
      List<RunDefinition> own = log.runs().stream().filter(run -> isOwn(run.partners())).toList();
      Optional<Set<Partner>> found =
          Stream.concat(needed(own), joined(invited).stream()).findFirst();
      if (found.isPresent()) {
        return found.get();
      }
      if (!invited.equals(told)) {
        told = invited;
        List<String> missing = invited.stream().filter(line -> !line.contains(" ")).toList();
        out.printf(
            "Not everybody has joined. Still missing: %s. Waiting ...%n",
            missing.isEmpty() ? "further invitations" : String.join(", ", missing));
      }
    }
  }

  /** A line for each partner. Those who have not joined have only a name. */
  List<String> invited() {
    return RelayTransport.of(log.cluster()).partners().lines().toList();
  }

  /** The coalition, if everybody has joined. */
  private Optional<Set<Partner>> joined(List<String> invited) {
    return Optional.of(PartnerSets.joined(invited))
        .filter(all -> all.size() >= Math.max(invited.size(), Settings.LEAST_PARTNERS));
  }

  private boolean isOwn(Set<Partner> partners) {
    return partners.contains(
        new Partner(home.partner(), Signatures.encode(home.key().getPublic())));
  }

  /** The partners of unfinished runs, or of their sums that wait for keepers. */
  private Stream<Set<Partner>> needed(List<RunDefinition> runs) {
    return log.states(runs).stream()
        .filter(state -> !state.isOver() && isOwn(state.run().partners()))
        .filter(state -> !sets.isLost(state.run().id()))
        .filter(
            state ->
                !state.run().hasDifferentialPrivacy()
                    || !sets.retired(state.run().partners()).isEmpty()
                    || !sets.toRunWithNoise(state.run().partners()).orElse(false))
        .flatMap(state -> Stream.concat(Stream.of(state.run().partners()), summed(state).stream()));
  }

  private static Optional<Set<Partner>> summed(RunState state) {
    RunDefinition run = state.run();
    return state
        .named()
        .map(
            named ->
                run.partnersOf(
                    named.getContributors().stream().map(Contributor::getAgentId).toList()))
        .map(
            names ->
                run.partners().stream()
                    .filter(partner -> names.contains(partner.getName()))
                    .collect(Collectors.toSet()));
  }

  /**
   * Asks about the sets of partners that these runs wait for, about newcomers, and about new ways
   * to read the data.
   *
   * @return whether there was a question
   */
  public boolean askAbout(List<RunDefinition> runs) {
    // A newcomer calls before its first run, so the others need its words now.
    Optional<Set<Partner>> grown =
        joined(invited()).filter(all -> !all.stream().allMatch(sets::knows));
    Stream<Set<Partner>> unanswered =
        Stream.concat(needed(runs), grown.stream()).filter(partners -> !sets.isAgreed(partners));
    List<Set<Partner>> open =
        Stream.concat(unanswered, needed(continuingStrangers(runs)))
            .filter(partners -> !asked.contains(question(partners)))
            .filter(partners -> sets.mayAsk(partners, invited()))
            .distinct()
            .toList();
    List<RunDefinition> own = runs.stream().filter(run -> isOwn(run.partners())).toList();
    int before = asked.size();
    open.forEach(this::ask);
    askKeepers(own);
    askReadings(own);
    askLimit(own);
    return asked.size() > before;
  }

  private void askKeepers(List<RunDefinition> runs) {

    for (RunDefinition run : runs) {
      Set<Partner> keepers = Agreements.keepers(run);
      if (sets.reliesOnOthers(run)
          && !Agreements.needsOwnKeeper(run)
          && !sets.toKeepers(keepers).orElse(false)
          && keepers.stream().allMatch(sets::knows)
          && sets.retired(keepers).isEmpty()
          && !log.state(run).isOver()
          && asked.add(List.of(keepers))) {
        askKeepers(run, keepers);
      }
    }
  }

  private void askKeepers(RunDefinition run, Set<Partner> keepers) {
    out.printf(
        """

        Run %s has no keeper of yours. Its keepers are %s.
          trust  Your updates stay secret if one of them is honest. Together they can read your
                 updates, and leave out the noise of differential privacy.
          checks You download no updates of others. So these keepers check in your place that the
                 operator crafts no model. A keeper in Python, or with --verify false, does not.
          sums   Without noise, each sum has all partners. With noise, some may be away.
                 Comparing such sums can show what your data add on average.
          when   In all runs that have these keepers, with the keys that you have compared.
        """,
        run.id(), Agreements.names(keepers));
    Optional<Boolean> answer = answer("Do you rely on these keepers?");
    if (answer.isEmpty()) {
      out.println(KEPT);
    } else if (!sets.toKeepers(keepers).orElse(false)) { // unless another terminal was faster
      sets.add(answer.get() ? PartnerSets.RELY : PartnerSets.DISTRUST, keepers);
      out.println(answer.get() ? "Agreed." : "To be asked again, run 'coppice join' once more.");
    }
  }

  private void askReadings(List<RunDefinition> runs) {
    PreprocessingConsent readings = new PreprocessingConsent(home);

    for (RunDefinition run : runs) {
      if (readings.needsYes(run)
          && !log.state(run).isOver()
          && asked.add(List.of(PreprocessingConsent.file(run)))) {
        ask(readings, run);
      }
    }
  }

  private void ask(PreprocessingConsent readings, RunDefinition run) {
    out.printf("%nRun %s reads your data in a new way:%n", run.id());
    for (String line : readings.news(run)) {
      out.println(
          "  " + (line.length() > LONGEST_LINE ? line.substring(0, LONGEST_LINE) + " ..." : line));
    }
    out.printf("All of it is in %s.%n", home.file(PreprocessingConsent.file(run)));
    out.println("Each new way lets the operator learn more about your data. Ask why it is needed.");
    Optional<Boolean> answer = answer("Do you agree to this way of reading your data?");
    if (answer.isEmpty()) {
      out.println(KEPT);
    } else if (readings.needsYes(run)) { // unless another terminal was faster
      readings.remember(run, answer.get());
      out.println(answer.get() ? "Agreed." : "To be asked again, run 'coppice join' once more.");
    }
  }

  /** Asks once, when the first run with differential privacy appears. */
  private void askLimit(List<RunDefinition> runs) {
    if (home.limit().isEmpty()
        && runs.stream().anyMatch(run -> run.hasDifferentialPrivacy() && !log.state(run).isOver())
        && asked.add(List.of(Budget.Limit.class))) {
      askLimit();
    }
  }

  private void askLimit() {
    out.println(
        """

        A run has differential privacy: noise protects single records. Such runs need no further
        question, even with fewer partners or other weights. Comparing them can still show what your
        data add on average. Add the word 'always' to stay away from all other runs.\
        """);
    while (home.limit().isEmpty()) {
      Optional<String> answer =
          line(
              "How much may all such runs together reveal about one record? 1: very little,"
                  + " 8: usual, none: no limit  [8]");
      try {
        if (answer.isEmpty()) {
          out.println(KEPT);
          break;
        }
        home.rememberLimit(answer.get());
      } catch (IllegalArgumentException e) {
        out.println(e.getMessage());
      }
    }
  }

  /** Runs that continue a model of partners who came and went while this one was away. */
  private List<RunDefinition> continuingStrangers(List<RunDefinition> runs) {
    List<String> strange =
        log.runs().stream()
            .filter(run -> !run.partners().stream().allMatch(sets::knows))
            .map(RunDefinition::id)
            .toList();
    return runs.stream()
        .filter(
            run -> run.continuesFrom().filter(from -> strange.contains(from.getRun())).isPresent())
        .toList();
  }

  /** After a departure, the same set is a new question. */
  private List<?> question(Set<Partner> partners) {
    return List.of(partners, sets.departures(partners));
  }

  private void ask(Set<Partner> partners) {
    out.printf("%nA new set of partners: %s.%n", Agreements.names(partners));
    sets.agreed().stream()
        .map(
            before ->
                Agreements.names(
                    Stream.concat(before.stream(), partners.stream())
                        .filter(one -> before.contains(one) != partners.contains(one))
                        .toList()))
        .filter(names -> !names.isEmpty())
        .forEach(
            names ->
                out.printf(
                    "Comparing its sums with earlier ones shows what the data of %s add.%n",
                    names));
    boolean areKnown =
        Stream.concat(partners.stream(), trained(partners).stream()).allMatch(sets::knows);
    Set<Partner> former = areKnown ? Set.of() : showWords(partners);
    Set<Partner> back = sets.retired(partners);
    if (!back.isEmpty()) {
      out.printf(
          "These keys were withdrawn, and are back: %s. A restored backup does that, too.%n"
              + "Call these partners. Agree only if they have joined again, and have never lost that key.%n",
          Agreements.names(back));
    }
    asked.add(question(partners));
    Optional<Boolean> answer =
        answer(
            areKnown
                ? "Do you agree to train with this set?"
                : "\nDid you hear the same words, and do you agree to train with this set?");
    if (answer.isEmpty()) {
      out.println(KEPT);
    } else if (answer.get()) {
      agree(partners, former);
      out.println("Agreed.");
    } else if (!sets.isAgreed(partners)) { // unless another terminal was faster
      sets.add(PartnerSets.NO, partners);
      out.println("You stay out of their runs. To be asked again, run 'coppice join' once more.");
    }
  }

  private void agree(Set<Partner> partners, Set<Partner> former) {
    if (!former.stream().allMatch(sets::knows)) {
      sets.add(PartnerSets.KNOWN, former);
    }
    sets.add(PartnerSets.YES, partners);
  }

  /** Everybody who has trained a model with one of these partners. */
  private Set<Partner> trained(Set<Partner> partners) {
    return log.states(log.runs()).stream()
        .filter(state -> state.closedRounds() > 0)
        .map(state -> state.run().partners())
        .filter(earlier -> !Collections.disjoint(earlier, partners))
        .flatMap(Set::stream)
        .collect(Collectors.toCollection(HashSet::new));
  }

  /**
   * The operator could invent partners, so people compare new keys by phone.
   *
   * @return former partners, whose models later runs may continue
   */
  private Set<Partner> showWords(Set<Partner> partners) {
    if (!isOwn(partners)) {
      throw UserError.failed("The relay shows another key in your name: warn the other partners.");
    }
    Set<Partner> former = trained(partners);
    former.removeAll(partners);
    out.printf(
        "%nCall the other partners. Each one reads out the words next to its own name:%n%n%s",
        words(partners, partner -> isOwn(Set.of(partner))));
    if (!former.isEmpty()) {
      out.printf(
          "%nThese have left. A partner who knew them reads out their words:%n%n%s",
          words(former, sets::knows));
    }
    return former;
  }

  private String words(Set<Partner> partners, Predicate<Partner> isReadHere) {
    Formatter lines = new Formatter();
    int width = partners.stream().mapToInt(partner -> partner.getName().length()).max().orElse(1);
    for (Partner one : new TreeSet<>(partners)) {
      lines.format(
          "  %-" + width + "s  %s%s%n",
          one.getName(),
          keyWords.computeIfAbsent(one, _ -> KeyWords.of(one.getName(), one.getPublicKey())),
          isReadHere.test(one) ? "   <- you read these" : "");
    }
    return lines.toString();
  }

  private void askConsent(Set<Partner> partners) {
    out.printf(
        """

          What you agree to:
            who    %s train one model together.
            what   In each round, this machine trains the model on your data. It sends the change of
                   the model, hidden under random numbers. Only the sum of all changes can be read.
                   For a table, it sends statistics in the same way: counts of values, and the words
                   that at least five of your people have. Their sums have no noise.
            data   Your data never leave this machine. Runs read them as shown above, and the operator
                   can learn that outline. The first run that fits it sets all classes, words and the
                   scaling. Any other reading needs another yes.
            when   In every private run of these partners, until you stop this command.
            risk   If you join later than others, or leave, sums with and without you can be compared.
                   That shows what your data add on average, such as the share of each class.
                   Without differential privacy, somebody who has a person's row or photo may find out
                   whether it was used. For photos, that can be certain.
          """,
        Agreements.names(partners));
    if (!isYes("Do you agree?")) {
      throw UserError.failed("Without your consent, nothing happens.");
    }
  }

  private void askAboutNetworks() {
    if (home.answer(PartnerHome.ANY_NETWORK).isEmpty()) {
      out.println(
          """

          The operator may bring a network with weights of its own. Somebody who crafts such weights
          could make a sum show single samples. Models that you have trained together need no such trust,
          and neither does the pretrained MobileNet.\
          """);
      home.remember(PartnerHome.ANY_NETWORK, isYes("Do you trust the operator with that?"));
    }
  }

  private boolean isYes(String question) {
    return answer(question)
        .orElseThrow(
            () ->
                UserError.badInput(
                    "This question needs an answer: run 'coppice join' in a terminal once."));
  }

  /** Empty if there is nobody to ask. */
  private Optional<Boolean> answer(String question) {
    return line(question + " [y/N]").map(line -> line.startsWith("y"));
  }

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
