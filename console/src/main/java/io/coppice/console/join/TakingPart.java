package io.coppice.console.join;

import io.coppice.audit.Owner;
import io.coppice.run.privacy.Agreements;
import io.coppice.agent.AgentData;
import io.coppice.agent.AgentIdentity;
import io.coppice.agent.AgentKey;
import io.coppice.agent.AgentService;
import io.coppice.agent.DeviceLink;
import io.coppice.agent.EdgeAgent;
import io.coppice.agent.PrivacyDemand;
import io.coppice.agent.SharedDevice;
import io.coppice.keeper.KeeperIdentity;
import io.coppice.keeper.KeeperService;
import io.coppice.learning.data.Dataset;
import io.coppice.relay.Partners;
import io.coppice.run.log.Log;
import io.coppice.service.StopSignal;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.io.PrintWriter;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/** A partner's agent and keeper in this process. They do what it has answered. */
public final class TakingPart implements AutoCloseable {

  private final SharedDevice device = new SharedDevice(1);
  private final AgentService agent;
  private final KeeperService keeper;

  public TakingPart(PartnerHome home, Log log, Dataset data) {
    Map<String, ByteBuffer> partners = home.known();
    Owner owner = new Owner(home.consent(), Agreements.to(partners));
SimpleMeterRegistry meters = new SimpleMeterRegistry();
    keeper =
        new KeeperService(
            log,
            new KeeperIdentity(home.partner(), home.key(), owner, true),
            home.keeperDirectory(),
            meters);
    agent =
        new AgentService(
            log,
            new AgentIdentity(
                Partners.agentOf(home.partner()),
                AgentKey.in(home.keyFile()),
                home.consent(),
                Optional.of(new PrivacyDemand(owner, List.of(home.partner())))),
            List.of(),
            run -> AgentData.of(data),
            device,
            DeviceLink.ofSpeed("100mbit"),
            meters);
    keeper.start();
    agent.start();
  }

  /** Prints what happens, until it is stopped. */
  public void tell(PrintWriter out, StopSignal stop) throws InterruptedException {
    Set<String> told = new LinkedHashSet<>();
    while (!stop.await(Duration.ofSeconds(1))) {
      Set<String> now = new LinkedHashSet<>(agent.faults());
      now.addAll(keeper.faults());
      agent.phases().forEach((run, phase) -> text(phase).ifPresent(t -> now.add(run + " " + t)));
      now.stream().filter(line -> !told.contains(line)).forEach(out::println);
      out.flush();
      told.retainAll(now);
      told.addAll(now);
    }
  }

  private static Optional<String> text(EdgeAgent.Phase phase) {
    return switch (phase) {
      case MEASURING, CATCHING_UP -> Optional.of("is joined");
      case WAITING_FOR_ROUND, TRAINING -> Optional.of("is trained on your data");
      case FINISHED -> Optional.of("is finished");
      case WAITING_FOR_RUN, STOPPED, REFUSED -> Optional.empty();
    };
  }

  @Override
  public void close() {
    agent.close();
    keeper.close();
    device.close();
  }
}
