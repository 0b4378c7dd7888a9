package io.coppice.console;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assumptions.assumeThatCode;

import io.coppice.console.common.Subcommand;
import io.coppice.protocol.relay.Invitation;
import io.coppice.run.policy.MaskPolicy;
import io.coppice.schemas.Signatures;
import io.coppice.schemas.keys.TrustedKeysFile;
import io.coppice.testing.FreePorts;
import io.coppice.testing.SmallMnist;
import java.io.IOException;
import java.net.ConnectException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.LocalDate;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** One sentence says what is wrong with the input, before anything starts or is written. */
class BadInputTest {

  @TempDir private static Path temporary;

  private static Path data;

  @BeforeAll
  static void writeFiles() throws IOException {
    data = SmallMnist.write(temporary.resolve("data"), 60, 20);
    Files.writeString(temporary.resolve("file"), "x");
    Path truncated = SmallMnist.write(temporary.resolve("truncated"), 60, 20);
    Path images = truncated.resolve("train-images-idx3-ubyte");
    byte[] bytes = Files.readAllBytes(images);
    Files.write(images, Arrays.copyOf(bytes, bytes.length / 2));
    Files.writeString(temporary.resolve("unclosed.json"), "[1, 2");
    Files.writeString(temporary.resolve("empty.json"), "{}");
    String first = TrustedKeysFile.line("agent-0", Signatures.newKeyPair().getPublic());
    Files.writeString(temporary.resolve("one-key"), first);
    new Invitation(
            "https://localhost:1",
            "../elsewhere", // another directory than the partner's
            Signatures.newKeyPair().getPrivate(),
            LocalDate.MAX,
            Optional.empty())
        .write(temporary.resolve("elsewhere"));
    Files.writeString(
        temporary.resolve("free.json"),
        """
        {"fixed_seconds": 1, "communication_seconds_per_weight": 0,
         "computation_seconds_per_weight": [1, 1, 0, 1, 1]}
        """);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      quoteCharacter = '`',
      textBlock =
          """
          --data          | TMP/none        | --data: There is no file or directory TMP/none.
          --data          | TMP/file        | --data: TMP/file must end in .csv, .tsv, .txt, .xlsx, .json, .jsonl, .avro, .parquet or .npz.
          --data          | TMP/truncated   | --data: TMP/truncated/train-images-idx3-ubyte is shorter than its header says: 47040 bytes.
          --data          | TMP             | --data: TMP has several files that may be tables: empty.json, free.json, unclosed.json; name one of them.
          --model         | resnet          | --model is resnet; it must be one of conv1d, conv2, conv2-paper, conv4, lenet5, logistic, medium, mlp, resnet18, shallow, slim, tabular, tiny, vgg11, vgg11-paper, mobilenet.
          --port          | 70000           | --port is 0 (any free one) to 65535, not 70000.
          --port          | -1              | --port is 0 (any free one) to 65535, not -1.
          --dir           | TMP/file        | --dir TMP/file cannot be used: no permission to create it or write into it, or it is a file.
          --dir           | TMP/file/below  | --dir TMP/file/below cannot be used: no permission to create it or write into it, or it is a file.
          --dir           | ``              | --dir names no directory.
          --rounds        | 0               | --rounds is 0; it must be a whole number of at least 1.
          --agents        | 61              | --partition: 60 samples are not enough for 61 agents.
          --partition     | dirichlet:-1    | --partition: The alpha of a dirichlet partition is -1.0; it must be above 0.
          --partition     | dirichlet:NaN   | --partition: The alpha of a dirichlet partition is NaN; it must be above 0.
          --partition     | halves          | --partition: There is no partition 'halves'; use iid, dirichlet:ALPHA (such as dirichlet:0.5), by:COLUMN or file:PATH.
          --partition     | by:site         | --partition: There is no column site, because these data are not a table.
          --partition     | file:TMP/none   | --partition: There is no file TMP/none.
          --link          | 1mb             | --link: '1mb' is not a speed: write it like 512kbit, 1mbit or 1.5mbit.
          --model lenet5 --link | 10kbit    | --link: An update takes up to 6:35; it must take less than agents.deadline and 15 minutes.
          --model lenet5 --set | cost=file:TMP/free.json | --set: cost: Cost model file:TMP/free.json: a weight of layer fc1 takes 0.0 seconds; it must take more than 0.
          --set           | algorithm=histograms | algorithm is histograms, which trains no network; leave it out.
          --batch         | 61              | training.batch is 61; it must be at most the number of training images, 60.
          --set           | agents.trusted-keys=TMP/one-key | --set: agents.trusted-keys has keys for 1 agents; it must have at least agents.expected, 2.
          --report        | TMP/none/r.json | --report TMP/none/r.json cannot be written: there is no directory TMP/none.
          --report        | TMP             | --report TMP cannot be written: it is a directory.
          """)
  void demoNamesBadInputAndWritesNothing(String options, String value, String sentence) {
    List<String> arguments = new ArrayList<>(List.of(options.split(" ")));
    arguments.add(here(value));
    CommandRun run = demo(arguments.toArray(String[]::new));
    assertThat(run.err().strip()).isEqualTo(here(sentence));
    assertThat(run.exitCode()).isEqualTo(Coppice.BAD_INPUT);
    assertThat(run.out()).isEmpty();
    assertThat(temporary.resolve("run")).doesNotExist();
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      quoteCharacter = '`',
      textBlock =
          """
          --pruning magnitude                    | pruning.policy: Policy magnitude needs pruning.density above 0 and below 1, not none.
          --pruning magnitude --density 1       | pruning.policy: Policy magnitude needs pruning.density above 0 and below 1, not 1.0.
          --pruning magnitude --density 0.1 --rounds 5  | pruning.policy: Policy magnitude needs at least 6 rounds, not 5, so that the model can recover from pruning.
          --pruning prunefl --max-density 0.3 --density 0.4 | pruning.policy: pruning.density is 0.4, so pruning.max-density must be at least that, not 0.3.
          """)
  void rejectsNonsenseForPolicies(String options, String sentence) {
    CommandRun run = demo(options.split(" "));
    assertThat(run.err().strip()).isEqualTo(sentence);
    assertThat(run.exitCode()).isEqualTo(Coppice.BAD_INPUT);
    assertThat(temporary.resolve("run")).doesNotExist();
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      quoteCharacter = '`',
      textBlock =
          """
          --policies none,iterative      | --policies: There is no pruning policy 'iterative'; choose from POLICIES.
          --policies none,none           | --policies is 'none,none'; it must name each policy once.
          --policies none --warm-start   | --policies: only prunefl has a warm start; add it, or leave the --warm options out.
          --policies prunefl,magnitude --rounds 5 | pruning.policy: Policy magnitude needs at least 6 rounds, not 5, so that the model can recover from pruning.
          --policies none,prunefl --max-size 20kB | --policies: none of them cuts to a size limit; add units, or leave the size limit out.
          --policies units --density 0.2 | --policies: none of them uses --density; leave it out, or give units its size with --max-size or --max-macs.
          --accuracies 0.9,1.5           | --accuracies has 1.5; they must be above 0 and at most 1.
          --rounds 0                     | --rounds is 0; it must be a whole number of at least 1.
          """)
  void comparisonNamesBadInputAndWritesNothing(String options, String sentence) {
    List<String> call =
        new ArrayList<>(List.of("compare", "--data", data.toString(), "--agents", "2"));
    call.addAll(List.of("--out", temporary.resolve("comparison").toString()));
    call.addAll(List.of(options.split(" ")));
    CommandRun run = CommandRun.of(call.toArray(String[]::new));
    String policies = String.join(", ", MaskPolicy.all().stream().map(MaskPolicy::name).toList());
    assertThat(run.err().strip()).isEqualTo(sentence.replace("POLICIES", policies));
    assertThat(run.exitCode()).isEqualTo(Coppice.BAD_INPUT);
    assertThat(temporary.resolve("comparison")).doesNotExist();
  }

  @Test
  void aDemoLeavesAHostsDirectoryAlone(@TempDir Path host) throws IOException {
    Files.writeString(host.resolve("address"), "https://localhost:8443");
    CommandRun run = demo("--dir", host.toString());
    assertThat(run.exitCode()).isEqualTo(Coppice.BAD_INPUT);
    assertThat(run.err()).contains("is the directory of a host");
    assertThat(host.toFile().list()).containsExactly("address");
  }

  @Test
  void aDemoRefusesADirectoryOfAllAccounts(@TempDir Path shared) throws IOException {
    Files.setAttribute(shared, "unix:mode", Integer.parseInt("1777", 8));
    CommandRun run = demo("--dir", shared.toString());
    assertThat(run.exitCode()).isEqualTo(Coppice.BAD_INPUT);
    assertThat(run.err()).contains("cannot be closed to other accounts");
    assertThat(shared).isEmptyDirectory();
    assertThat(Files.getPosixFilePermissions(shared)).hasSize(9);
  }

  @Test
  void findsATakenPortBeforeWriting() throws IOException {
    try (ServerSocket holder = new ServerSocket(0, 1, InetAddress.getByName("127.0.0.1"))) {
      CommandRun run = demo("--port", String.valueOf(holder.getLocalPort()));
      assertThat(run.exitCode()).isEqualTo(Subcommand.FAILED);
      assertThat(run.err().strip())
          .isEqualTo(
              "Port %d of 127.0.0.1 cannot be opened (Address already in use): stop the program"
                  + " that uses it, or choose another port.",
              holder.getLocalPort());
      assertThat(temporary.resolve("run")).doesNotExist();
    }
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      quoteCharacter = '`',
      textBlock =
          """
          demo --frobnicate                      | Unknown option: '--frobnicate'
          predict --dir x --model m.onnx         | [--dir=DIR] and [[--bootstrap=HOST:PORT] [--command-config=FILE] [--registry=URL] [--topic-prefix=TEXT]] and [--model=FILE.onnx] are mutually exclusive (specify only one)
          model export --dir x                   | Missing required option: '--out=FILE'
          audit                                  | 'coppice audit' needs a subcommand: verify, explain, export.
          demo --port zero                       | Invalid value for option '--port': 'zero' is not a whole number
          demo --port 10000000000000             | Invalid value for option '--port': '10000000000000' is too large
          model check m.onnx --batch 2000000000  | --batch is 2000000000, which is too large; it must be at most 1000000.
          acls apply --file a --agents 2000000000 | --agents is 2000000000, which is too large; it must be at most 1000000.
          tail --round 10000000000000            | --round is 10000000000000, which is too large; it must be at most 1000000.
          demo --rounds                          | Missing required parameter for option '--rounds' (VALUE)
          frobnicate                             | There is no command 'coppice frobnicate'.
          frobnicate --help                      | There is no command 'coppice frobnicate'.
          prune                                  | Missing required parameter: 'CASE.json'
          serve                                  | Missing required option: '--dir=DIR'
          """)
  void invalidCallPointsToTheHelp(String call, String sentence) {
    CommandRun run = CommandRun.of(call.split(" "));
    assertThat(run.exitCode()).isEqualTo(Coppice.BAD_INPUT);
    assertThat(run.err().lines()).first().isEqualTo(sentence);
    assertThat(run.err().lines()).last().asString().endsWith("--help' lists all options.");
    assertThat(run.err()).doesNotContain("\tat ");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          prune TMP/none.json                    | There is no file TMP/none.json.
          prune TMP                              | TMP cannot be read: Is a directory.
          prune TMP/file                         | TMP/file is not JSON: it breaks off, or has a mistake, in line 1.
          prune TMP/unclosed.json                | TMP/unclosed.json is not JSON: it breaks off, or has a mistake, in line 1.
          prune TMP/empty.json                   | TMP/empty.json: layers is missing, or has the wrong type.
          tail nothing --dir TMP                 | There is no topic 'nothing'; choose from runs, commands, agents, updates, submissions, rounds, rosters, aggregates, importance, summands, masks, checkpoints, models, metrics, rejects, internal.checks, internal.closes, internal.digests, internal.ticks.
          tail rounds masks ticks --dir TMP      | There is no topic 'ticks'; choose from runs, commands, agents, updates, submissions, rounds, rosters, aggregates, importance, summands, masks, checkpoints, models, metrics, rejects, internal.checks, internal.closes, internal.digests, internal.ticks.
          tail --round 3-1 --dir TMP             | --round is 3-1; it must be a round from -1 (the starting model) on, or a range such as 10-12.
          tail --limit 0 --dir TMP               | --limit is 0; it must be at least 1.
          tail rounds --dir TMP                  | --dir TMP has no log of a demo or a comparison.
          serve --dir TMP/none                   | --dir TMP/none has no log of a demo or a comparison.
          predict --dir TMP --data TMP/data --predictions TMP | --predictions TMP cannot be written: it is a directory.
          predict --dir TMP --data TMP/data --predictions TMP/none/p.csv | --predictions TMP/none/p.csv cannot be written: there is no directory TMP/none.
          predict --dir TMP --data TMP/data --predictions TMP/p.csv | --dir TMP has no log of a demo or a comparison.
          predict --model TMP/none.onnx --data TMP/data | --model: There is no file TMP/none.onnx.
          predict --model ../../core/learning/src/test/resources/onnx/mlp_table.onnx --data TMP/data | --model: ../../core/learning/src/test/resources/onnx/mlp_table.onnx does not say how it was trained; only files from 'coppice model export' can predict.
          predict --model TMP/file --data TMP/data | --model: TMP/file is not an ONNX model, or it is truncated.
          predict --model TMP/file --data TMP/data --round 3 | RUN and --round choose a model in a log, but --model names a file with a single model.
          model export --dir TMP --out TMP/m.onnx | --dir TMP has no log of a demo or a comparison.
          model export --dir TMP --out TMP/m.bin  | --out is TMP/m.bin; its name must end in .onnx or .c.
          model export --model m.onnx --out m.onnx       | --out and --model are both m.onnx; write to another file.
          model export --dir TMP --out TMP/m.c --bare | --bare is not for .c files.
          model export --dir TMP --out TMP/7.c    | --out is TMP/7.c; it names a C function, so it must start with a letter, and have only letters, digits, '-' and '_'.
          model export --dir TMP --out TMP        | --out TMP cannot be written: it is a directory.
          model export --dir TMP --out TMP/none/m.onnx | --out TMP/none/m.onnx cannot be written: there is no directory TMP/none.
          host no/name --dir TMP/c               | 'no/name' is not a name for this machine; write it like fl.example.org, or fl.example.org:443.
          invite clinic-a --dir TMP/none         | TMP/none holds no coalition: start one with 'coppice host NAME', where NAME is this machine's name for partners.
          join TMP/none --data TMP/data          | There is no readable file TMP/none.
          join TMP/file --data TMP/data          | TMP/file is not an invitation, or it is damaged; ask the operator for another one.
          join TMP/elsewhere --data TMP/data     | TMP/elsewhere is not an invitation, or it is damaged; ask the operator for another one.
          run status --bootstrap https://x:1     | https://x:1 is a relay: --command-config must name the file that 'coppice join' has written, such as clinic-a/relay.properties.
          run status --bootstrap x:1             | --registry names the schema registry of the cluster: give it, or set COPPICE_REGISTRY.
          run start --file TMP/none.yaml         | --file: There is no file TMP/none.yaml.
          tail rounds --bootstrap here --registry http://localhost:1 | --bootstrap is 'here'; write it as HOST:PORT.
          """)
  void otherCommandsNameBadInput(String call, String sentence) {
    CommandRun run = CommandRun.of(here(call).split(" "));
    assertThat(run.err().strip()).isEqualTo(here(sentence));
    assertThat(run.exitCode()).isEqualTo(Coppice.BAD_INPUT);
    assertThat(temporary.resolve("p.csv.part")).doesNotExist();
  }

  @ParameterizedTest
  @ValueSource(strings = {"tail rounds", "audit verify", "run stop"})
  void saysHowToFindAMissingLog(String call) {
    assumeThatCode(() -> new Socket("127.0.0.1", 9092).close())
        .as("this machine has no cluster")
        .isInstanceOf(ConnectException.class);
    CommandRun run = CommandRun.of(call.split(" "));
    assertThat(run.err().strip())
        .isEqualTo(
            "No Kafka broker answers at 127.0.0.1:9092: start one with 'docker compose up -d', or"
                + " say where the log is (--help lists the options).");
    assertThat(run.exitCode()).isEqualTo(Subcommand.FAILED);
  }

  @Test
  void suggestsSimilarCommandsAndOptions() {
    assertThat(CommandRun.of("dmeo").err()).contains("Did you mean 'demo'?");
    assertThat(CommandRun.of("tail", "--folow").err()).contains("Did you mean '--follow'?");
  }

  @Test
  void namesAClusterThatDoesNotAnswer() throws IOException {
    int free = FreePorts.next();
    Path soon = temporary.resolve("soon.properties");
    Files.writeString(soon, "default.api.timeout.ms=2000\nrequest.timeout.ms=2000\n");
    CommandRun run =
        CommandRun.of(
            ("tail rounds --registry http://x:1 --bootstrap 127.0.0.1:%d --command-config %s")
                .formatted(free, soon)
                .split(" "));
    assertThat(run.err().strip()).isEqualTo("No Kafka broker answers at 127.0.0.1:%d.", free);
    assertThat(run.exitCode()).isEqualTo(Subcommand.FAILED);
  }

  /** A demo with some options. */
  private static CommandRun demo(String... options) {
    List<String> given = List.of(options);
    List<String> arguments = new ArrayList<>(List.of("demo"));
    if (!given.contains("--data")) {
      arguments.addAll(List.of("--data", data.toString()));
    }
    if (!given.contains("--dir")) {
      arguments.addAll(List.of("--dir", temporary.resolve("run").toString()));
    }
    if (!given.contains("--agents")) {
      arguments.addAll(List.of("--agents", "2"));
    }
    arguments.addAll(given);
    return CommandRun.of(arguments.toArray(String[]::new));
  }

  private static String here(String text) {
    return text.replace("TMP", temporary.toString());
  }
}
