package io.coppice.console.audit;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.coppice.audit.ModelVerifier;
import io.coppice.audit.ModelVerifier.Status;
import io.coppice.audit.RoundVerdict;
import io.coppice.audit.RunVerifier;
import io.coppice.audit.VerdictText;
import io.coppice.audit.Verification;
import io.coppice.audit.Violation;
import io.coppice.audit.bundle.FileFault;
import io.coppice.common.Figures;
import io.coppice.common.user.UserError;
import io.coppice.console.common.ProgressLine;
import io.coppice.console.common.Subcommand;
import io.coppice.learning.export.ExportedFile;
import io.coppice.learning.export.OnnxFile;
import io.coppice.learning.onnx.WeightsFile;
import io.coppice.protocol.log.EvidenceSource;
import io.coppice.protocol.log.KafkaEvidence;
import io.coppice.run.TrainingPlan;
import io.coppice.run.plans.TrainingPlans;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.function.Consumer;
import picocli.CommandLine.ArgGroup;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code coppice audit verify}. */
@Command(name = "verify", mixinStandardHelpOptions = true)
final class AuditVerifyCommand extends Subcommand {

  private static final ObjectMapper JSON = new ObjectMapper();
  private static final int SEAL_DIGITS = 16;

  @Parameters(index = "0", arity = "0..1", paramLabel = "RUN")
  private String runId;

  @ArgGroup(exclusive = true)
  private EvidenceOption evidence = new EvidenceOption();

  @Option(names = "--to-round", paramLabel = "ROUND")
  private Integer toRound;

  @Option(names = "--seal", paramLabel = "DIGEST")
  private String seal;

  @Option(names = "--model", paramLabel = "FILE")
  private Path modelPath;

  @Option(names = "--quiet")
  private boolean quiet;

  @Option(names = "--json")
  private boolean json;

  private Optional<ExportedFile> modelFile = Optional.empty();
  private Optional<WeightsFile> weightsFile = Optional.empty();

  @Override
  protected void execute() throws Exception {
    RunVerifier.Options options = options();
    if (modelPath != null) {
      readModel();
    }
    try (EvidenceOption.Open open = evidence.open()) {
      List<FileFault> faults = faults(open);
      List<String> wanted = wanted(open);
      for (String id : wanted) {
        try {
          failed |= !verify(open.source(), open.run(id), options, faults);
        } catch (UserError refusal) {
          if (wanted.size() == 1
              && (faults.isEmpty() || refusal.exitCode() == UserError.BAD_INPUT)) {
            throw refusal;
          }
          printUnchecked(id, refusal, faults);
        }
      }
    }
  }

  /** Damage can make a bundle look newer, so its changed files are the reason then. */
  private void printUnchecked(String id, UserError refusal, List<FileFault> faults) {
    failed = true;
    String reason =
        faults.isEmpty()
            ? refusal.getMessage()
            : "The bundle has changed since its export: " + Figures.list(faults, 3) + ".";
    if (json) {
      ObjectNode document = JSON.createObjectNode().put("run", id).put("holds", false);
      out.println(document.put("unchecked", reason).toPrettyString());
    } else {
      err.printVerdict(false, reason);
    }
  }

  private void readModel() {
    if (WeightsFile.isOne(modelPath)) {
      weightsFile = Optional.of(UserError.reading("--model", () -> WeightsFile.read(modelPath)));
    } else if (modelPath.toString().matches("(?i).*\\.(pt|pth|ckpt|bin|safetensors)")) {
      throw UserError.badInput(
          "--model: Coppice cannot read %s; load it into your network, and check the file that coppice.save(model, \"trained.npz\") writes.",
          modelPath);
    } else {
      modelFile = Optional.of(UserError.reading("--model", () -> new ExportedFile(modelPath)));
    }
  }

  /** The files of a bundle that differ from its manifest. */
  private List<FileFault> faults(EvidenceOption.Open open) {
    if (open.bundle().isEmpty()) {
      return List.of();
    }
    try (ProgressLine line = new ProgressLine(err, "digests")) {
      return open.bundle().get().checkFiles(line::show);
    } catch (IOException e) {
      throw UserError.failed(e, "The bundle cannot be read: " + e.getMessage() + ".");
    }
  }

  /** The named run, or the bundle's, or the model file's, or all. */
  private List<String> wanted(EvidenceOption.Open open) {
    if (open.bundle().isPresent()) {
      return List.of(Objects.requireNonNullElse(runId, open.bundle().get().manifest().runId()));
    }
    List<String> all = open.runIds();
    if (runId != null || all.isEmpty()) {
      return List.of(runId != null ? runId : open.run(null).id());
    }
    if (modelFile.isPresent()) {
      String claimed = modelFile.get().claim(OnnxFile.RUN);
      return List.of(
          all.stream().anyMatch(id -> id.equals(claimed)) ? claimed : open.run(null).id());
    }
    if (all.size() > 1 && (seal != null || toRound != null || weightsFile.isPresent())) {
      throw UserError.badInput(
          "%s the name of one run: %s.",
          weightsFile.isPresent() ? "An .npz file needs" : "--seal and --to-round need",
          String.join(", ", all));
    }
    return all;
  }

  private boolean verify(
      EvidenceSource source, TrainingPlan run, RunVerifier.Options options, List<FileFault> faults)
      throws InterruptedException, IOException {
    Optional<ModelVerifier> model =
        modelFile
            .map(file -> ModelVerifier.of(file, run))
            .or(() -> weightsFile.map(file -> ModelVerifier.of(file, run)));
    int last = toRound == null ? run.lastRound() : Math.min(toRound, run.lastRound());
    ArrayNode rounds = JSON.createArrayNode();
    long start = System.nanoTime();
    Verification result;
    try (ProgressLine progress = new ProgressLine(err, "verifying " + run.id())) {
      if (!quiet && source instanceof KafkaEvidence remote) {
        remote.onProgress(progress::println);
      }
      Consumer<RoundVerdict> listener =
          verdict -> {
            if (json) {
              rounds.add(JSON.<JsonNode>valueToTree(verdict));
            } else if (!quiet) {
              progress.wipe();
              out.println(line(verdict));
            }
            progress.show((verdict.round() + 1.0) / (last + 1.0));
          };
      RunVerifier verifier = new RunVerifier(source, run, options, listener);
      model.ifPresent(check -> verifier.onModel(check::offer));
      result = verifier.verify();
    }
    double seconds = (System.nanoTime() - start) / 1e9;
    boolean runHolds = result.holds() && faults.isEmpty();
    Optional<ModelVerifier.Verdict> ofModel =
        runHolds && model.isPresent()
            ? Optional.of(model.get().verify(result, TrainingPlans.among(source.runs())))
            : Optional.empty();
    boolean holds =
        runHolds && ofModel.stream().allMatch(found -> found.status() == Status.VERIFIED);
    if (json) {
      ObjectNode document = result.json().put("seconds", seconds);
      document.put("holds", holds).set("verdicts", rounds);
      ofModel.ifPresent(found -> document.set("model", JSON.valueToTree(found)));
      ArrayNode files = document.putArray("files");
      faults.forEach(f -> files.addObject().put("file", f.file()).put("problem", f.problem()));
      out.println(document.toPrettyString());
    } else if (runHolds) {
      // The verdict on a model file names the proved identities itself, for the file's round.
      print(result, VerdictText.of(result, run, source, modelPath == null), seconds);
      ofModel.ifPresent(verdict -> print(verdict, result));
    } else {
      printFaults(result, faults);
    }
    return holds;
  }

  private RunVerifier.Options options() {
    if (seal != null && !seal.toLowerCase(Locale.ROOT).matches("[0-9a-f]{16,64}")) {
      throw UserError.badInput(
          "--seal is '" + seal + "'; it must be " + SEAL_DIGITS + " to 64 hexadecimal digits.");
    }
    UserError.checkAtLeast("--to-round", toRound, -1);
    return new RunVerifier.Options(
        toRound == null ? OptionalInt.empty() : OptionalInt.of(toRound),
        Optional.ofNullable(seal).map(digest -> digest.toLowerCase(Locale.ROOT)),
        RunVerifier.Options.DEFAULT_THREADS);
  }

  private static String line(RoundVerdict verdict) {
    StringBuilder line =
        new StringBuilder(
            String.format(
                Locale.ROOT,
                "%-15s verified %11s %9s   mask %d density %.4f",
                Figures.round(verdict.round()),
                Figures.count(verdict.contributors(), "update"),
                Figures.bytes(verdict.updateBytes()),
                verdict.maskVersion(),
                verdict.density()));
    if (verdict.newDensity() != null) {
      line.append(String.format(Locale.ROOT, ", then %.4f", verdict.newDensity()));
    }
    if (verdict.rejected() > 0) {
      line.append("   ").append(verdict.rejected()).append(" rejected");
    }
    if (verdict.voided() > 0) {
      line.append("   no effect: garbage in ").append(Figures.count(verdict.voided(), "aggregate"));
    }
    if (verdict.checkpoints() > 0) {
      line.append("   checkpoint");
    }
    return line.toString();
  }

  /** The last line names the worst fault, because people read that one. */
  private void printFaults(Verification result, List<FileFault> faults) {
    Optional<Violation> violation = result.violation();
    VerdictText verdict = VerdictText.failed(result);
    verdict.findings().forEach(out::println);
    faults.forEach(fault -> err.println("The bundle has changed since its export: " + fault + "."));
    String reason =
        violation
            .map(v -> v.summary() + " (" + v.place() + ")")
            .orElse("The bundle has changed since its export.");
    err.printVerdict(false, verdict.headline() + ": " + reason);
  }

  private void print(ModelVerifier.Verdict verdict, Verification result) {
    verdict.notProved().forEach(what -> out.println("Not proved: " + what + "."));
    String reason = result.withJunk(verdict.reason() + ".");
    switch (verdict.status()) {
      case VERIFIED -> out.printVerdict(true, modelPath + " is verified: " + reason);
      case DIFFERENT -> err.printVerdict(false, modelPath + " is NOT verified: " + reason);
      case UNCHECKED -> err.printVerdict(false, modelPath + " cannot be checked: " + reason);
    }
  }

  private void print(Verification result, VerdictText verdict, double seconds) {
    out.println();
    verdict.findings().forEach(out::println);
    out.printf(
        "%s of updates in %s, %s per second.%n",
        Figures.bytes(result.updateBytes()),
        Figures.duration(seconds),
        Figures.bytes(result.updateBytes() / seconds));
    verdict.limits().forEach(out::println);
    if (!result.head().isEmpty()) {
      out.printf(
          "Seal%s: %s%n%s%n",
          result.finished() ? "" : " of " + Figures.round(result.lastRound()),
          result.head(),
          adviceOn(result.head()));
    }
    out.printVerdict(true, result.withJunk(verdict.headline() + "."));
  }

  /** The verifier has found {@code --seal} in the ledger, but perhaps not at its end. */
  private String adviceOn(String head) {
    if (seal == null) {
      return "Write it down. Later, 'audit verify --seal' proves that this is still the same run.";
    }
    return head.startsWith(seal.toLowerCase(Locale.ROOT))
        ? "It matches --seal, so this is still the same run."
        : "--seal matches an earlier entry, and protects the run only up to there. Write down the new seal.";
  }
}
