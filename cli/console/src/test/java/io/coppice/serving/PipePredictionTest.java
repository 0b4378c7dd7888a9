package io.coppice.serving;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.coppice.console.CommandRun;
import io.coppice.data.table.TableOptions;
import io.coppice.testing.Await;
import java.io.BufferedInputStream;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.channels.Channels;
import java.nio.channels.Pipe;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.FutureTask;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

@Tag("slow")
class PipePredictionTest {

  private static final String HIGH = "{\"id\":7,\"crp\":12,\"oxygen\":\"mask\"}\n";

  @TempDir private Path directory;
  private Path model;
  private final StringWriter out = new StringWriter();
  private final StringWriter err = new StringWriter();

  @BeforeEach
  void writeModel() throws IOException {
    model = Stays.write(directory.resolve("model.onnx"), "first", 1, 1);
  }

  private Void pipe(InputStream in, boolean isJson, boolean namesModel) throws IOException {
    PrintWriter warnings = new PrintWriter(err, true);
    try (CurrentModel current = new CurrentModel(model, _ -> {}, warnings)) {
      TableOptions options =
          TableOptions.toPredict(directory, current.model().window(), Optional.empty());
      new PipePrediction(
              new RecordPredictor(current, options, "The input", new PredictionMetrics(), warnings),
              new BufferedInputStream(in))
          .run(out, isJson, namesModel, () -> false);
    }
    return null;
  }

  private List<String> pipe(String lines) throws IOException {
    out.getBuffer().setLength(0);
    pipe(new ByteArrayInputStream(lines.getBytes(UTF_8)), false, false);
    return out.toString().lines().toList();
  }

  private CommandRun predict(String name, String content) throws IOException {
    Path data = Files.writeString(directory.resolve(name), content);
    return CommandRun.of("predict", "--model", model.toString(), "--data", data.toString());
  }

  /** Writes a line, and waits for its answer while the pipe stays open. */
  private String ask(OutputStream in, String line) throws IOException {
    out.getBuffer().setLength(0);
    in.write(line.getBytes(UTF_8));
    Await.until("the line is answered", () -> out.toString().endsWith("\n"), err::toString);
    return out.toString();
  }

  private String askAfterNextCheck(OutputStream in) throws IOException {
    Await.pause(Duration.ofMillis(1100));
    return ask(in, HIGH);
  }

  @Test
  void anOpenPipeIsAnsweredByTheNewestModelThatFits() throws Exception {
    Pipe pipe = Pipe.open();
    var running = new FutureTask<>(() -> pipe(Channels.newInputStream(pipe.source()), true, true));
    Thread.ofPlatform().daemon().start(running);
    try (OutputStream in = Channels.newOutputStream(pipe.sink())) {
      assertThat(ask(in, "{\"crp\":\n")).contains("\"predicted\":null", "is not valid JSON");
      assertThat(ask(in, HIGH))
          .matches(
              "\\{\"row\":2,\"id\":7,\"predicted\":\"ill\",\"p_ill\":0.7311,\"p_well\":0.2689,"
                  + "\"warning\":null,\"model\":\"first@[0-9a-f]{8}\"}\n");

      Files.writeString(model, "half a file");
      assertThat(askAfterNextCheck(in)).contains("\"ill\"", "first@");
      Stays.write(model, "narrow", List.of(Stays.CRP), 1, -1);
      assertThat(askAfterNextCheck(in)).contains("\"ill\"", "first@");
      Stays.write(model, "second", List.of(Stays.OXYGEN, Stays.CRP), 1, 0, 0, 0, -1);
      assertThat(askAfterNextCheck(in)).contains("\"predicted\":\"well\"", "second@");
    }
    running.get();
    assertThat(err.toString())
        .containsSubsequence(
            "Warning: Still using the model first@",
            "cannot be used",
            "reads other columns",
            "Switched to the new model second@");
  }

  @Test
  void aPipeGivesTheAnswersOfAFile() throws IOException {
    Stays.write(model, "any", 1, 0.5f, -1, 2, 0.25f);
    Files.writeString(
        directory.resolve("data.yaml"),
        "gaps: [-99]\nlabel: outcome\ncolumns: {lab.CRP: crp}\nwords: {oxygen: {0: None, 1: mask}}");
    Random random = new Random(0);
    List<String> numbers = List.of("12,5", "8", "-99", "", "NA", "high", "<2", "1e3", "9,25");
    List<String> words = List.of("0", "1.0", "MASK", "None", "", "tube");
    String table =
        IntStream.range(0, 200)
            .mapToObj(
                i ->
                    "P%d;%s;%s\n"
                        .formatted(
                            i, numbers.get(i % 3 > 0 ? 0 : random.nextInt(9)), words.get(i % 6)))
            .collect(Collectors.joining("", "patient;lab.CRP;Oxygen\n", ""));

    CommandRun ofFile = predict("new.csv", table);

    assertThat(ofFile.out()).hasLineCount(201).contains("not a number", "unknown category");
    assertThat(pipe(table)).isEqualTo(ofFile.out().lines().toList());
  }

  @ParameterizedTest
  @ValueSource(strings = {"\n", "\r\n"})
  void quotedLineBreaksStayInTheirCell(String end) throws IOException {
    String table =
        """
        "free
        text";crp;oxygen;more
        "one

        ""two"";2;2;2
        three";12;mask;"a
        b"
        5" tube;8;mask;
        plain;12;mask;"a
        b;c;d;e
        f"
        """
            .replace("\n", end);
    assertThat(pipe(table))
        .isEqualTo(predict("a.csv", table).out().lines().toList())
        .filteredOn(line -> line.contains("0.7311"))
        .hasSize(3);
  }

  @Test
  void aStrayQuotationMarkSpoilsOnlyItsLineAndHoldsNoAnswerBack() throws Exception {
    Pipe pipe = Pipe.open();
    var running = new FutureTask<>(() -> pipe(Channels.newInputStream(pipe.source()), true, false));
    Thread.ofPlatform().daemon().start(running);
    try (OutputStream in = Channels.newOutputStream(pipe.sink())) {
      in.write("note,crp,oxygen\n\"cut off\nnext,12,mask\n".getBytes(UTF_8));
      Await.until("it is answered", () -> out.toString().contains("0.7311"), out::toString);
    }
    running.get();
    assertThat(out.toString()).hasLineCount(2).contains("\"row\":2,\"note\":\"next\"");
  }

  @Test
  void aNumberWithTwoReadingsIsMarkedUntilTheDecimalMarkIsKnown() throws IOException {
    assertThat(pipe("crp;oxygen\n12,000;mask\n9,5;mask\n12,000;mask\n"))
        .satisfiesExactly(
            _ -> {},
            line -> assertThat(line).contains("crp was read as 12000"),
            line -> assertThat(line).isEqualTo("2,well,0.4378,0.5622,"),
            line -> assertThat(line).isEqualTo("3,ill,0.7311,0.2689,"));
  }

  @Test
  void windowsKeepMachinesApartAndStartAgainWhenTimeGoesBack() throws IOException {
    Stays.write(model, "any", 2, -1, 1); // the rise of crp
    assertThat(
            pipe(
                """
                machine,time,crp,oxygen
                A,1,10,mask
                B,1,12,mask
                A,2,12,mask
                B,2,10,mask
                A,1,12,mask
                """))
        .containsExactly(
            "row,machine,time,predicted,p_ill,p_well,warning",
            "1,A,1,,,,the window has only 1 of 2 rows",
            "2,B,1,,,,the window has only 1 of 2 rows",
            "3,A,2,ill,0.7311,0.2689,",
            "4,B,2,well,0.2689,0.7311,",
            "5,A,1,,,,the window has only 1 of 2 rows");
    assertThat(pipe("x,time,crp,oxygen\nA,1,10,mask\nB,1,12,mask\n").getLast())
        .contains("time repeats");
  }

  @Test
  void aPatientsWindowContinuesWithAnotherDoctor() throws IOException {
    Stays.write(model, "any", 2, -1, 1);
    String rows = "patient,doctor,time,crp,oxygen\nA,Lee,1,10,mask\nA,Kim,2,12,mask\n";
    assertThat(pipe(rows).getLast()).endsWith("ill,0.7311,0.2689,");
  }

  @Test
  void aBrokenFileOfTimeSeriesGetsNoAnswers() throws IOException {
    Stays.write(model, "any", 2, -1, 1);
    CommandRun run = predict("a.jsonl", HIGH + "{broken\n" + HIGH);
    assertThat(run.exitCode()).isEqualTo(2);
    assertThat(run.out()).isEmpty();
  }

  @Test
  void aRecordThatDoesNotNameItsMachineJoinsNoWindow() throws IOException {
    Stays.write(model, "any", 2, -1, 1);
    Files.writeString(
        directory.resolve("data.yaml"),
        "together: line\ncolumns: {after.crp: crp, after.oxygen: oxygen}");
    String event = "{\"after\":{%s\"crp\":12,\"oxygen\":\"mask\"}}\n";
    String ofA = event.formatted("\"Line\":\"A\",");

    assertThat(pipe(event.formatted("") + ofA + ofA.replace("A", "B") + ofA))
        .satisfiesExactly(
            _ -> {},
            line -> assertThat(line).endsWith("has no field line"),
            line -> assertThat(line).contains("only 1 of 2"),
            line -> assertThat(line).contains("only 1 of 2"),
            line -> assertThat(line).startsWith("4,A,ill,0.5000"));
  }

  @Test
  void aMistakeInDataYamlIsNoBrokenRecord() throws IOException {
    Files.writeString(directory.resolve("data.yaml"), "together: machin");
    CommandRun run = predict("a.csv", "machine,crp,oxygen\nA,12,mask\n");
    assertThat(run.exitCode()).isEqualTo(2);
    assertThat(run.err()).contains("machin,");
  }

  @Test
  void aShortLineIsMarkedAndConnectsEnvelopeIsOpened() throws IOException {
    String table = "crp,oxygen\n12,mask\n12\n";
    assertThat(predict("a.csv", table).out()).contains("has fewer cells than the header");
    assertThat(pipe(table).getLast()).endsWith("has no field oxygen");
    assertThat(pipe("{\"schema\":{},\"payload\":" + HIGH.strip() + "}"))
        .endsWith("1,7,ill,0.7311,0.2689,");
  }

  @Test
  void oneBrokenRecordOfAFileStopsNoOther() throws IOException {
    CommandRun events = predict("a.jsonl", "nonsense\n" + HIGH + "{\"id\":8,\n[1]\n" + HIGH);
    assertThat(events.out().lines())
        .containsExactly(
            "row,id,predicted,p_ill,p_well,warning",
            "1,,,,,is neither JSON nor a CSV header with the model's columns",
            "2,7,ill,0.7311,0.2689,",
            "3,,,,,is not valid JSON",
            "4,,,,,is not a JSON object",
            "5,7,ill,0.7311,0.2689,");
    assertThat(events.err()).contains("Answered: 2 of 5.");
    assertThat(events.exitCode()).isZero();

    assertThat(predict("b.csv", "crp,oxygen\n12,mask\n12,mask,again\n\"8,mask\n8,None\n").out())
        .hasLineCount(5)
        .contains("2,,,,\"has 3 cells, but there are 2 columns\"", "4,well,");
  }

  @Test
  void anOmittedFieldIsNamedAndADayWithoutRowsIsNoError() throws IOException {
    CommandRun omitted = predict("a.jsonl", "{\"oxygen\":\"mask\"}\n");
    assertThat(omitted.out()).contains("1,ill,0.5000,0.5000,has no field crp");

    CommandRun none = predict("b.csv", "patient,crp,oxygen\n");
    assertThat(none.out()).isEqualTo("row,patient,predicted,p_ill,p_well,warning\n");
    assertThat(none.exitCode()).isZero();

    CommandRun other = predict("c.csv", "patient,crp,air\n");
    assertThat(other.exitCode()).isEqualTo(2);
  }

  @Test
  void otherTitlesGetTheLineThatMapsThemOnce() throws IOException {
    assertThat(pipe("{\"after\":{\"crp\":12,\"oxygen\":\"mask\"}}\n".repeat(2)).getLast())
        .endsWith("has none of the model's columns");
    assertThat(err.toString()).containsOnlyOnce("columns: {after.crp: crp, after.oxygen: oxygen}");
  }

  @Test
  void theNextFileOfAPipeMayHaveAnotherOrder() throws IOException {
    assertThat(pipe("crp,oxygen\n12,mask\noxygen,crp\nmask,8\n"))
        .endsWith("1,ill,0.7311,0.2689,", "2,well,0.2689,0.7311,");
  }

  @Test
  void twoValuesForOneColumnGetNoPrediction() throws IOException {
    assertThat(pipe(HIGH.replace("}", ",\"crp\":8}")).getLast()).endsWith("is not valid JSON");
    assertThatThrownBy(() -> pipe("crp,oxygen,crp\n12,mask,8\n"))
        .hasMessageContaining("has two fields for crp");
  }

  @Test
  void driftIsToldOnceWhileItLasts() throws IOException {
    pipe(HIGH.replace("12", "10").repeat(20_000) + HIGH.repeat(3000));
    assertThat(err.toString()).containsOnlyOnce("crp from 10 to 12");
  }

  @Test
  void rowsNeverGoToAClusterThatNoAddressNames() {
    for (String options :
        List.of(
            "--data kafka:stays --predictions kafka:answers --model " + model,
            "--data kafka://ann:secret@own:9092/stays --model " + model,
            "--data kafka://own:9092/stays --model " + model,
            "--data stays --kafka-config own.properties --model " + model,
            "--data kafka://own:9092/a --predictions kafka://other:9092/b --model " + model,
            "--data kafka://own:9092/a --predictions kafka://own:9092/b --bootstrap own:9092")) {
      CommandRun run = CommandRun.of(("predict " + options).split(" "));
      assertThat(run.exitCode()).as(options).isEqualTo(2);
      assertThat(run.err()).contains("topic").doesNotContain("secret");
    }
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "{'id':{'long':7},'crp':{'double':12},'oxygen':{'string':'mask'}}",
        "{'before':{'id':7,'crp':8},'after':{'id':7,'crp':12,'oxygen':'mask'},'op':'u'}",
        "{'after':{'db.stays.Value':{'id':7,'crp':{'int':12},'oxygen':{'db.Aid':'mask'}}},'op':'c'}",
        "{'schema':{},'payload':{'after':{'id':7,'crp':12,'oxygen':'mask'},'op':'r'}}"
      })
  void wrappedRecordsGetThePlainAnswer(String record) throws IOException {
    String line = record.replace('\'', '"') + "\n";
    assertThat(pipe(line)).isEqualTo(pipe(HIGH));
    assertThat(predict("a.jsonl", line).out()).contains("1,7,ill,0.7311");
  }

  @Test
  void nanIsMissingAndARegistrysHeaderIsSkipped() throws IOException {
    assertThat(pipe(HIGH.replace("12", "NaN"))).isEqualTo(pipe(HIGH.replace("12", "null")));
    assertThat(pipe("\0\0\0\0\1" + HIGH)).isEqualTo(pipe(HIGH));
  }

  @Test
  void deletionsGetNoPrediction() throws IOException {
    String event = "{\"op\":\"d\",\"after\":null,\"before\":" + HIGH.strip() + "}\n";
    assertThat(pipe(event + HIGH.replace("}", ",\"__deleted\":\"true\"}")))
        .endsWith("1,,,,deletes its row", "2,,,,deletes its row");
  }

  @Test
  void twoClassesAreScoredByTheAuc() throws IOException {
    String rows = "crp,oxygen,label\n7,mask,well\n9,mask,well\n8,mask,ill\n12,mask,ill\n";
    assertThat(predict("a.csv", rows).err()).contains("AUC 0.7500, accuracy 0.7500");
  }
}
