package io.coppice.benchmarks;

import io.coppice.agent.AgentIdentity;
import io.coppice.agent.AgentKey;
import io.coppice.agent.AgentService;
import io.coppice.agent.SharedDevice;
import io.coppice.agent.Workload;
import io.coppice.consent.ConsentPolicy;
import io.coppice.consent.PartnerHome;
import io.coppice.consent.RollbackDetector;
import io.coppice.consent.Terms;
import io.coppice.data.source.Datasets;
import io.coppice.data.source.Split;
import io.coppice.keeper.KeeperIdentity;
import io.coppice.keeper.KeeperService;
import io.coppice.protocol.log.EventLog;
import io.coppice.run.AgentData;
import io.coppice.service.Program;
import io.coppice.service.RunService;
import io.coppice.service.Service;
import io.micrometer.core.instrument.MeterRegistry;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/**
 * An agent or a keeper alone in a process, so that its traffic can be counted. It joins every run.
 */
@Command(name = "member")
final class TrialMember extends Program {

  @Parameters(index = "0")
  private String name;

  @Parameters(index = "1", description = "Holds key.pem.")
  private Path directory;

  @Option(names = "--data", description = "Makes it an agent.")
  private Path data;

  @Override
  protected Service start(EventLog given, MeterRegistry meters) {
    EventLog log = given.sharingLedger();
    AgentKey key = AgentKey.in(directory.resolve("key.pem"));
    var home = new PartnerHome(name, directory, key.file().orElseThrow());
    ConsentPolicy consent = ConsentPolicy.of(Terms.TRIAL, Optional.of(home));
    RunService service;
    if (data == null) {
      service =
          new KeeperService(log, new KeeperIdentity(name, key.pair(), consent), directory, meters);
    } else {
      AgentData own = AgentData.of(Datasets.open(data, Split.TRAIN));
      service =
          new AgentService(
              log,
              new AgentIdentity(name, key, consent),
              List.of(),
              Workload.of(_ -> own),
              SharedDevice.forOneAgent(),
              meters);
    }
    return RollbackDetector.guard(service, consent, log);
  }
}
