package io.coppice.console.tail;

import io.coppice.common.user.UserError;
import io.coppice.console.common.LogOption;
import io.coppice.console.common.LogOption.OpenLog;
import io.coppice.console.common.Subcommand;
import io.coppice.protocol.log.LogReader;
import io.coppice.protocol.log.LogReader.Entry;
import io.coppice.protocol.log.LogRecord;
import io.coppice.protocol.log.RecordSource;
import io.coppice.schemas.LogSerdes;
import io.coppice.schemas.Topic;
import io.coppice.service.StopSignal;
import java.time.Duration;
import java.util.Arrays;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.TreeSet;
import java.util.function.Function;
import java.util.stream.Collectors;
import org.jline.utils.AttributedString;
import picocli.CommandLine.ArgGroup;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code coppice tail}: the records of the log, decoded. */
@Command(name = "tail", mixinStandardHelpOptions = true, sortOptions = false)
public final class TailCommand extends Subcommand {

  private static final Duration POLL = Duration.ofMillis(200);

  @Parameters(arity = "0..*", paramLabel = "TOPIC")
  private List<String> topicNames = List.of();

  @ArgGroup(exclusive = true)
  private LogOption.Either log = new LogOption.Either();

  @Option(names = "--run", paramLabel = "RUN")
  private String run;

  @Option(names = "--round", paramLabel = "ROUNDS")
  private String round;

  @Option(names = "--agent", paramLabel = "AGENT")
  private String agent;

  @Option(names = "--follow")
  private boolean follow;

  @Option(names = "--from-beginning")
  private boolean fromBeginning;

  @Option(names = "--limit", paramLabel = "N")
  private Long limit;

  @Option(names = "--json")
  private boolean json;

  @Override
  protected void execute() throws Exception {
    Collection<Topic> topics = topics();
    Selection selection =
        new Selection(
            Optional.ofNullable(run),
            Optional.ofNullable(round).map(RoundRange::parse),
            Optional.ofNullable(agent));
    UserError.checkAtLeast("--limit", limit, 1);
    try (StopSignal stop = new StopSignal();
        OpenLog open = follow ? stop.untilThere(err, log::open) : log.open();
        LogReader reader = open.log().reader()) {
      boolean skipsOld = follow && !fromBeginning;
      LogTail tail = new LogTail(reader, topics, skipsOld ? RecordSource.END : RecordSource.START);
      if (skipsOld) { // after a run has ended, the output would otherwise stay empty
        err.println("Waiting for new records. --from-beginning also shows the earlier ones.");
      }
      Function<LogRecord, AttributedString> format = new TextFormat(topics)::line;
      if (json) {
        JsonFormat lines = new JsonFormat();
        format = record -> new AttributedString(lines.line(record));
      }
      print(tail, open.log().serdes(), selection, format, stop);
    }
  }

  private Collection<Topic> topics() {
    if (topicNames.isEmpty()) {
      return Arrays.stream(Topic.values()).filter(topic -> !topic.isInternal()).toList();
    }
    Collection<Topic> topics = new TreeSet<>();
    for (String name : topicNames) {
      topics.add(Topic.bySuffix(name).orElseThrow(() -> unknown(name)));
    }
    return topics;
  }

  private static UserError unknown(String name) {
    return UserError.badInput(
        "There is no topic '%s'; choose from %s.",
        name, Arrays.stream(Topic.values()).map(Topic::suffix).collect(Collectors.joining(", ")));
  }

  /** Prints until the end, a signal, the limit, or a closed pipe such as {@code | head}. */
  private void print(
      LogTail tail,
      LogSerdes serdes,
      Selection selection,
      Function<LogRecord, AttributedString> format,
      StopSignal stop) {
    long left = limit == null ? Long.MAX_VALUE : limit;
    while ((follow || !tail.hasCaughtUp()) && !stop.isGiven()) {
      for (Entry entry : tail.poll(POLL)) {
        if (!selection.isOfRun(entry)) {
          continue;
        }
        LogRecord record = LogRecord.of(entry, serdes);
        if (selection.contains(record, serdes)) {
          out.println(format.apply(record));
          if (--left == 0) {
            return;
          }
        }
      }
    }
  }
}
