package io.coppice.console.audit;

import io.coppice.audit.bundle.BundleFormatException;
import io.coppice.audit.bundle.BundleManifest;
import io.coppice.audit.bundle.BundleWriter;
import io.coppice.audit.bundle.LedgerHead;
import io.coppice.common.CoppiceVersion;
import io.coppice.common.Figures;
import io.coppice.common.user.UserError;
import io.coppice.console.common.ProgressLine;
import io.coppice.console.common.Subcommand;
import io.coppice.run.TrainingPlan;
import io.coppice.run.view.PrivacyGuarantee;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Optional;
import picocli.CommandLine.ArgGroup;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code coppice audit export}: a run's evidence as files. */
@Command(name = "export", mixinStandardHelpOptions = true)
final class AuditExportCommand extends Subcommand {

  @Parameters(index = "0", arity = "0..1", paramLabel = "RUN")
  private String runId;

  @ArgGroup(exclusive = true)
  private EvidenceOption evidence = new EvidenceOption();

  @Option(names = "--out", paramLabel = "DIR", required = true)
  private Path bundle;

  @Override
  protected void execute() throws Exception {
    try (EvidenceOption.Open open = evidence.open();
        ProgressLine line = new ProgressLine(err, "export")) {
      TrainingPlan run = open.run(runId);
      BundleManifest manifest =
          new BundleWriter(open.source(), open.place(), CoppiceVersion.read())
              .write(run, bundle, line::show);
      line.close();
      PrivacyGuarantee.bundleWarning(run, bundle).ifPresent(out::println);
      print(manifest);
    } catch (BundleFormatException e) {
      throw UserError.badInput(e, "--out: " + e.getMessage());
    } catch (IOException e) {
      throw UserError.failed(e, "--out " + bundle + " cannot be written: " + e.getMessage() + ".");
    }
  }

  private void print(BundleManifest manifest) {
    out.printf(
        "Run %s is in %s: %s files, %s records, %s.%n",
        manifest.runId(),
        bundle,
        Figures.count(manifest.files().size()),
        Figures.count(manifest.records()),
        Figures.bytes(manifest.bytes()));
    Optional<LedgerHead> head = manifest.ledger();
    if (head.isEmpty()) {
      out.println("The run is not finished: no round is closed yet.");
    } else if (head.get().finished()) {
      out.printf("The run is finished. Its seal is %s.%n", head.get().digest());
    } else {
      out.printf(
          "The run is not finished. The export ends with round %d, digest %s.%n",
          head.get().round(), head.get().digest());
    }
    out.printf("Digest of the bundle: %s%n", manifest.digest());
  }
}
