package io.coppice.console.data;

import io.coppice.common.WholeFile;
import io.coppice.common.user.UserError;
import io.coppice.consent.PartnerFiles;
import io.coppice.consent.PartnerHome;
import io.coppice.serving.OwnTopic;
import io.coppice.serving.TopicSnapshot;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import picocli.CommandLine.Option;

/** How {@code data pull} and {@code join} read a topic. */
public final class SnapshotOptions {

  @Option(names = "--rows", paramLabel = "latest|all")
  private TopicSnapshot.Rows rows;

  @Option(names = "--kafka-config", paramLabel = "FILE")
  private Path config;

  /** Whether the user means a topic, and not a file. */
  public static boolean isTopic(String address) {
    return address != null && address.matches("(?is)kafka:.*");
  }

  TopicSnapshot snapshot(String option, String address, Path file) {
    OwnTopic topic = OwnTopic.of(option, address, Optional.ofNullable(config));
    if (rows == null) {
      throw UserError.badInput(
          "A topic needs --rows: 'latest' if each key is a row that later records correct or"
              + " delete, or 'all' if each record is a row.");
    }
    return new TopicSnapshot(topic, rows, file);
  }

  /** Where a partner keeps its snapshot. The owner's data.yaml belongs beside it. */
  public static Path snapshotIn(PartnerHome home) {
    return home.file(PartnerFiles.SNAPSHOT).toAbsolutePath().normalize();
  }

  /**
   * The topic that a partner trains from, if any. It is remembered for later starts.
   *
   * @param data the value of {@code --data}; null for the same as last time
   */
  public Optional<TopicSnapshot> ofPartner(PartnerHome home, String data)
      throws IOException, InterruptedException {
    Path file = snapshotIn(home);
    List<String> last = home.lines(PartnerFiles.TOPIC);
    boolean resumes = data == null && last.size() > 1 && home.data().equals(Optional.of(file));
    if (resumes) {
      rows = rows != null ? rows : TopicSnapshot.Rows.valueOf(last.get(1));
      config = config != null || last.size() < 3 ? config : Path.of(last.get(2));
      if (home.hasWithdrawn() && config != null && Files.notExists(config)) {
        config = null; // the owner has removed its password, but the keeper must start
      }
    } else if (!isTopic(data)) {
      if (rows != null || config != null) {
        throw UserError.badInput("--rows and --kafka-config need --data kafka://HOST:PORT/TOPIC.");
      }
      return Optional.empty();
    }
    String address = resumes ? last.getFirst() : data;
    TopicSnapshot snapshot = snapshot("--data", address, file);
    home.subdirectory(PartnerFiles.SNAPSHOTS);
    List<String> now = lines(address);
    if (!now.equals(last)) {
      if (!last.isEmpty() && !home.hasWithdrawn()) {
        replace(snapshot, home.file(PartnerFiles.TRIAL_SNAPSHOT));
      }
      home.write(PartnerFiles.TOPIC, "The topic that this partner trains from.", now.stream());
    }
    return Optional.of(snapshot);
  }

  /** Tries a changed source in another file, so that a typo leaves the previous snapshot alone. */
  private static void replace(TopicSnapshot snapshot, Path trial)
      throws IOException, InterruptedException {

    new TopicSnapshot(snapshot.topic(), snapshot.rows(), trial).renew(_ -> {}).throwIfFailed();
    WholeFile.move(trial, snapshot.file());
  }

  /** Whether a partner reads this topic already, and in the same way. */
  public boolean isInUse(PartnerHome home, String address) {
    return home.data().equals(Optional.of(snapshotIn(home)))
        && home.lines(PartnerFiles.TOPIC).equals(lines(address));
  }

  private List<String> lines(String address) {
    return Stream.concat(
            Stream.of(address, String.valueOf(rows)),
            Stream.ofNullable(config).map(file -> file.toAbsolutePath().toString()))
        .toList();
  }
}
