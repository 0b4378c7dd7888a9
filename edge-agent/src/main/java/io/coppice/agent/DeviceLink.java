package io.coppice.agent;

import static io.coppice.common.Preconditions.checkArgument;
import static io.coppice.common.Preconditions.unless;

import io.coppice.common.Figures;
import io.coppice.run.TrainingPlan;
import java.time.Duration;
import java.util.Locale;
import java.util.Optional;
import java.util.function.BooleanSupplier;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Simulates a slow network. Each agent waits for its own bytes only, as if it had a link to itself.
 *
 * @param bytesPerSecond in each direction; infinite if nothing is simulated
 */
public record DeviceLink(double bytesPerSecond) {

  private static final Pattern SPEED = Pattern.compile("(\\d+(?:\\.\\d+)?)(k|m|g)bit");

  /** Adds no delay to the real network. */
  public static final DeviceLink UNLIMITED = new DeviceLink(Double.POSITIVE_INFINITY);

  /** An agent that waits for its link looks this often whether it is to stop. */
  private static final long STOP_CHECK_NANOS = 100_000_000;

  /**
   * Simulates a link on which every transfer takes as long as at the given speed.
   *
   * @param speed such as 512kbit, 1.5mbit or 1gbit, per second; a kbit is 1000 bits
   * @throws IllegalArgumentException if it is not a speed above 0
   */
  public static DeviceLink limited(String speed) {
    return new DeviceLink(parse(speed));
  }

  private static double parse(String speed) {
    Matcher matcher = SPEED.matcher(speed.toLowerCase(Locale.ROOT));
    double number = matcher.matches() ? Double.parseDouble(matcher.group(1)) : 0;
    checkArgument(
        number != 0, "'%s' is not a speed: write it like 512kbit, 1mbit or 1.5mbit.", speed);
    return switch (matcher.group(2)) {
      case "k" -> number * 1e3 / 8;
      case "m" -> number * 1e6 / 8;
      default -> number * 1e9 / 8;
    };
  }

  /**
   * Why the link is too slow for a run, in one sentence; empty if it is not. Brokers would abort an
   * agent's largest update before it has been sent.
   */
  public Optional<String> tooSlowFor(TrainingPlan run) {
    double upload = seconds(UploadTime.largestUpdate(run));
    return unless(
        upload <= UploadTime.of(run, this).toSeconds(),
        "An update takes up to %s; it must take less than agents.deadline and 15 minutes.",
        Figures.clock(upload));
  }

  /** What a limited link takes to carry some bytes; otherwise 0. */
  double seconds(long bytes) {
    return bytes / bytesPerSecond;
  }

  /**
   * Waits until a limited link would have carried some bytes.
   *
   * @param cancelled ends the waiting early
   */
  void carry(long bytes, BooleanSupplier cancelled) throws InterruptedException {
    long end = System.nanoTime() + (long) (seconds(bytes) * 1e9);
    long left = end - System.nanoTime();
    while (left > 0 && !cancelled.getAsBoolean()) {
      Thread.sleep(Duration.ofNanos(Math.min(left, STOP_CHECK_NANOS)));
      left = end - System.nanoTime();
    }
  }
}
