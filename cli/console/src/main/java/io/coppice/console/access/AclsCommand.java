package io.coppice.console.access;

import io.coppice.common.user.UserError;
import io.coppice.console.common.Subcommand;
import io.coppice.schemas.LogKeys;
import io.coppice.service.BrokerOptions;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.ExecutionException;
import java.util.stream.IntStream;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.UserScramCredentialAlteration;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.acl.AclBinding;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** {@code coppice acls}: who may do what on a cluster. */
@Command(name = "acls", mixinStandardHelpOptions = true, subcommands = AclsCommand.Apply.class)
public final class AclsCommand {

  private AclsCommand() {}

  /** {@code coppice acls apply}. */
  @Command(name = "apply", mixinStandardHelpOptions = true, sortOptions = false)
  static final class Apply extends Subcommand {

    @Option(names = "--file", paramLabel = "FILE", required = true)
    private Path file;

    @Option(names = "--agents", paramLabel = "N", required = true)
    private int agents;

    @Option(names = "--agent-id", paramLabel = "ID", defaultValue = "agent")
    private String agentId;

    @Option(names = "--users", paramLabel = "FILE")
    private Path users;

    @Mixin private BrokerOptions brokers;

    @Override
    protected void execute() throws InterruptedException {
      List<AclBinding> bindings = bindings();
      List<UserScramCredentialAlteration> credentials =
          users == null ? List.of() : AccessTable.users(users);
      try (Admin admin = Admin.create(brokers.clients())) {
        if (!credentials.isEmpty()) {
          admin.alterUserScramCredentials(credentials).all().get();
        }
        admin.createAcls(bindings).all().get();
      } catch (ExecutionException e) {
        throw UserError.failed(
            e.getCause(),
            "Users and access control lists cannot be added: " + e.getCause().getMessage());
      } catch (KafkaException e) {
        throw UserError.badInput(
            e, "--bootstrap " + brokers.brokers() + ": " + e.getMessage() + ".");
      }
      out.printf(
          "%d access control lists for %d agents are in force, and %d users can log in.%n",
          bindings.size(), agents, credentials.size());
    }

    private List<AclBinding> bindings() {
      UserError.checkAtLeast("--agents", agents, 1);
      if (!LogKeys.isName(agentId)) {
        throw UserError.badInput(
            "--agent-id is " + LogKeys.NAME_WORDS + ", not '" + agentId + "'.");
      }
      return AccessTable.read(file)
          .bindings(
              IntStream.range(0, agents)
                  .mapToObj(slot -> String.format("%s-%02d", agentId, slot))
                  .toList());
    }
  }
}
