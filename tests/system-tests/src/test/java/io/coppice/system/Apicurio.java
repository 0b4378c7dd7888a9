package io.coppice.system;

import io.coppice.system.Machine.Command;
import io.coppice.testing.Await;
import io.coppice.testing.FreePorts;
import io.coppice.testing.Repository;
import io.coppice.testing.Tools;
import java.nio.file.Files;
import java.nio.file.Path;

/** Apicurio Registry as a process, with its schemas in memory. */
final class Apicurio {

  private static final Path JAR =
      Repository.file("tests/system-tests/target/apicurio/quarkus-run.jar");

  private Apicurio() {}

  /**
   * Starts it on a machine, with which it ends. Returns the address of Confluent's API.
   *
   * @param options for Java
   */
  static String start(Machine machine, String... options) {
    Tools.need(Files.exists(JAR), "Apicurio, which ./mvnw verify -Dtags=platform downloads");
    int port = FreePorts.next();
    int healthPort = FreePorts.next();
    Command apicurio =
        machine.type(
            """
            exec '%s/bin/java' -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -Xmx384m \
            -Dquarkus.http.host=127.0.0.1 -Dquarkus.http.port=%d \
            -Dquarkus.management.host=127.0.0.1 -Dquarkus.management.port=%d \
            -Dapicurio.rules.global.compatibility=BACKWARD %s -jar '%s'
            """
                .formatted(
                    System.getProperty("java.home"),
                    port,
                    healthPort,
                    String.join(" ", options),
                    JAR));
    Await.answer(
        healthPort,
        "/health/ready",
        answer -> answer.contains("UP") && !answer.contains("DOWN"),
        apicurio::output);
    return "http://127.0.0.1:" + port + "/apis/ccompat/v7";
  }
}
