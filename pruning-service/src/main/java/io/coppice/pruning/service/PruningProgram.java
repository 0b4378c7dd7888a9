package io.coppice.pruning.service;

import io.coppice.common.user.UserError;
import io.coppice.data.DataKind;
import io.coppice.data.Dataset;
import io.coppice.data.source.Datasets;
import io.coppice.data.source.Split;
import io.coppice.protocol.log.EventLog;
import io.coppice.service.ClusterOptions;
import io.coppice.service.micronaut.MicronautProgram;
import io.micrometer.core.instrument.MeterRegistry;
import java.nio.file.Path;
import java.util.Optional;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** {@code coppice pruning-service}. */
@Command(name = "pruning-service", mixinStandardHelpOptions = true)
public final class PruningProgram extends MicronautProgram {

  @Option(names = "--instance-id", paramLabel = "NAME")
  private String instanceId;

  @Option(names = "--test-data", paramLabel = "PATH")
  private Path testData;

  private Optional<Dataset> test;

  @Override
  protected void prepare(ClusterOptions cluster) {
    test =
        Optional.ofNullable(testData)
            .map(path -> UserError.reading("--test-data", () -> Datasets.open(path, Split.TEST)));
  }

  @Override
  protected PruningService start(EventLog log, MeterRegistry meters) {
    PruningService.TestData forRuns =
        run ->
            test.map(
                data ->
                    () ->
                        run.dataKind() == DataKind.WINDOWS
                            ? run.readTestData(testData, Optional.empty())
                            : data);
    PruningService service =
        new PruningService(log, Optional.ofNullable(instanceId), forRuns, meters);
    service.start();
    return service;
  }
}
