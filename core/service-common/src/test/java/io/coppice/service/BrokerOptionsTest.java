package io.coppice.service;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.coppice.common.user.UserError;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import picocli.CommandLine;

class BrokerOptionsTest {

  private Path file;
  private Path address;

  @BeforeEach
  void foundCoalition(@TempDir Path directory) throws IOException {
    file = Files.writeString(directory.resolve("cluster.properties"), "bootstrap.servers=old:1");
    address = Files.writeString(directory.resolve("address"), "https://localhost:8443");
  }

  @Test
  void anotherClusterIsNotHosted() throws IOException {
    assertThat(options("--command-config=" + file, "--bootstrap=other:1").isHosted()).isFalse();
    Files.delete(address);
    assertThat(options("--command-config=" + file).isHosted()).isFalse();
  }

  @Test
  void aDemoIsHosted() throws IOException {
    Files.move(address, address.resolveSibling("owner.pem"));
    assertThat(options("--command-config=" + file).isHosted()).isTrue();
  }

  @Test
  void waitsForTheHostsFileDuringARestore() throws IOException {
    BrokerOptions options = options("--command-config=" + file);
    assertThat(options.isHosted()).isTrue();

    Files.delete(file);
    Files.delete(address);
    assertThat(options.isHosted()).isTrue();
    assertThatThrownBy(options::brokers)
        .isInstanceOfSatisfying(UserError.class, error -> assertThat(error.mayCome()).isTrue());

    Files.writeString(file, "bootstrap.servers=new:2");
    assertThat(options.brokers()).isEqualTo("new:2");
  }

  private static BrokerOptions options(String... arguments) {
    return CommandLine.populateCommand(new BrokerOptions(), arguments);
  }
}
