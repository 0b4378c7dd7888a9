package io.coppice.service;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.coppice.common.Diagnostic;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.slf4j.LoggerFactory;

/**
 * The file in which {@code coppice host} lists its faults and its capacity for the operator's other
 * commands. The log cannot carry them, because the broker may be what has failed.
 *
 * @param directory of the coalition
 */
public record HostReport(Path directory) {

  /** The code of the warning that says why the host has ended. */
  public static final String STOPPED = "host-stopped";

  /** The file keeps this size and is overwritten in place, which also works on a full disk. */
  private static final int BYTES = 4096;

  private static final Duration MAX_SILENCE = Duration.ofSeconds(30);

  /** The capacity's line has no space, so it is never read as a fault. */
  private static final Pattern CAPACITY =
      Pattern.compile("heap=(\\d{1,18})(?:,disk=(\\d{1,18}))?\n");

  /**
   * What the host has for runs, in bytes.
   *
   * @param freeDisk empty if the log is on an external cluster
   */
  public record Capacity(long heap, Optional<Long> freeDisk) {}

  /** Replaces the report. Call it every few seconds, because silence counts as a fault. */
  public void write(Capacity capacity, List<Diagnostic> faults) {
    String head =
        "heap=" + capacity.heap + capacity.freeDisk.map(free -> ",disk=" + free).orElse("") + "\n";
    String lines =
        faults.stream()
            .map(fault -> fault.code() + " " + fault.text().replace('\n', ' '))
            .collect(Collectors.joining("\n", head, ""));
    byte[] padded = Arrays.copyOf((lines + "\n".repeat(BYTES)).getBytes(UTF_8), BYTES);
    try {
      Files.write(file(), padded, StandardOpenOption.CREATE, StandardOpenOption.WRITE);
    } catch (IOException e) {
      // The host's terminal still shows the faults.
      LoggerFactory.getLogger(HostReport.class).debug("{} cannot be written", file(), e);
    }
  }

  /** Returns a warning for each fault; none if the host is well, or the file cannot be read. */
  public List<Diagnostic> read() {
    List<Diagnostic> faults = new ArrayList<>();
    Instant written;
    try {
      written = Files.getLastModifiedTime(file()).toInstant();
      new String(Files.readAllBytes(file()), UTF_8)
          .lines()
          .map(line -> line.split(" ", 2))
          .filter(parts -> parts.length == 2)
          .forEach(parts -> faults.add(Diagnostic.warning(parts[0], "%s", parts[1])));
    } catch (IOException _) {
      return List.of();
    }
    if (written.plus(MAX_SILENCE).isBefore(Instant.now())
        && faults.stream().noneMatch(fault -> fault.code().equals(STOPPED))) {
      faults.add(
          Diagnostic.warning(
              STOPPED,
              "'coppice host' has been silent since %s. It may have been killed, or have run out of memory; see its terminal.",
              written.truncatedTo(ChronoUnit.SECONDS)));
    }
    return faults;
  }

  /** Empty unless the host is running, because it may come back with more memory or disk. */
  public Optional<Capacity> capacity() {
    try {
      Matcher line = CAPACITY.matcher(new String(Files.readAllBytes(file()), UTF_8));
      if (!line.lookingAt() || read().stream().anyMatch(fault -> fault.code().equals(STOPPED))) {
        return Optional.empty();
      }
      return Optional.of(
          new Capacity(
              Long.parseLong(line.group(1)),
              Optional.ofNullable(line.group(2)).map(Long::valueOf)));
    } catch (IOException _) {
      return Optional.empty();
    }
  }

  /** Removes the file, because the host ends on request. */
  public void delete() throws IOException {
    Files.deleteIfExists(file());
  }

  private Path file() {
    return directory.resolve("host-faults.txt");
  }
}
