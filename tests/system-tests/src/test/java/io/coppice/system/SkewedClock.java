package io.coppice.system;

import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.lang.classfile.ClassFile;
import java.lang.classfile.ClassTransform;
import java.lang.classfile.CodeTransform;
import java.lang.classfile.instruction.InvokeInstruction;
import java.lang.constant.ClassDesc;
import java.lang.constant.MethodTypeDesc;
import java.lang.instrument.ClassFileTransformer;
import java.lang.instrument.Instrumentation;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.ProtectionDomain;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.time.LocalDate;
import java.time.ZoneId;
import java.time.ZoneOffset;
import java.util.Map;
import java.util.concurrent.locks.LockSupport;
import java.util.jar.Attributes;
import java.util.jar.JarEntry;
import java.util.jar.JarOutputStream;
import java.util.jar.Manifest;

/**
 * A Java agent that makes the clock of a process wrong. Our classes and Kafka's get a wrong time of
 * day. As with a real clock that is set wrong, measurements of elapsed time stay right.
 */
public final class SkewedClock {

  private static final ClassDesc THIS = ClassDesc.of(SkewedClock.class.getName());

  /** Owner, name and type of each replaced method, and the name of its replacement. */
  private static final Map<String, String> REPLACED =
      Map.of(
          "java/lang/System.currentTimeMillis()J", "currentTimeMillis",
          "java/time/Instant.now()Ljava/time/Instant;", "now",
          "java/time/Clock.systemUTC()Ljava/time/Clock;", "clock",
          "java/time/InstantSource.system()Ljava/time/InstantSource;", "source",
          "java/time/LocalDate.now(Ljava/time/ZoneId;)Ljava/time/LocalDate;", "today");

  private static final String CORRECTION = "clock-is-corrected";

  private static volatile Duration skew = Duration.ZERO;

  private SkewedClock() {}

  /**
   * The JVM argument that gives a process a wrong clock.
   *
   * @param directory gets the agent's jar
   */
  static String argument(Path directory, Duration skew) throws IOException {
    Path jar = directory.resolve("skewed-clock.jar");
    Manifest manifest = new Manifest();
    manifest.getMainAttributes().put(Attributes.Name.MANIFEST_VERSION, "1.0");
    manifest.getMainAttributes().putValue("Premain-Class", SkewedClock.class.getName());
    try (OutputStream out = Files.newOutputStream(jar);
        JarOutputStream entries = new JarOutputStream(out, manifest)) {
      // The launcher's class path lacks the tests.
      for (Class<?> type : SkewedClock.class.getNestMembers()) {
        String file = type.getName().replace('.', '/') + ".class";
        entries.putNextEntry(new JarEntry(file));
        try (InputStream code = type.getResourceAsStream("/" + file)) {
          code.transferTo(entries);
        }
      }
    }
    return "-javaagent:" + jar + "=" + skew;
  }

  /** Makes the clock of a machine's processes jump to the right time. */
  static void correct(Path workingDirectory) throws IOException {
    Files.createFile(workingDirectory.resolve(CORRECTION));
  }

  private static void awaitCorrection() {
    while (Files.notExists(Path.of(CORRECTION))) {
      LockSupport.parkNanos(Duration.ofMillis(100).toNanos());
    }
    skew = Duration.ZERO;
  }

  /**
   * Called by the JVM before the main method.
   *
   * @param argument how much the clock is ahead, for {@link Duration#parse}
   */
  public static void premain(String argument, Instrumentation instrumentation) {
    skew = Duration.parse(argument);
    Thread.ofPlatform().daemon().start(SkewedClock::awaitCorrection);
    instrumentation.addTransformer(
        new ClassFileTransformer() {
          @Override
          public byte[] transform(
              ClassLoader loader,
              String name,
              Class<?> redefined,
              ProtectionDomain domain,
              byte[] bytes) {
            return isAffected(name) && mayAskForTheTime(bytes) ? skewed(bytes) : null;
          }
        });
  }

  private static boolean isAffected(String name) {
    return name != null
        && (name.startsWith("io/coppice/") || name.startsWith("org/apache/kafka/"))
        && !name.startsWith("io/coppice/console/faults/");
  }

  /** Rewriting every class would take seconds. */
  private static boolean mayAskForTheTime(byte[] bytes) {
    String text = new String(bytes, StandardCharsets.ISO_8859_1);
    return REPLACED.keySet().stream()
        .map(method -> method.split("[.(]"))
        .anyMatch(parts -> text.contains(parts[0]) && text.contains(parts[1]));
  }

  private static byte[] skewed(byte[] bytes) {
    ClassFile file = ClassFile.of();
    CodeTransform calls =
        (code, element) -> {
          String instead = element instanceof InvokeInstruction call ? replacement(call) : null;
          if (instead == null) {
            code.with(element);
          } else {
            code.invokestatic(
                THIS,
                instead,
                MethodTypeDesc.ofDescriptor(((InvokeInstruction) element).type().stringValue()));
          }
        };
    return file.transformClass(file.parse(bytes), ClassTransform.transformingMethodBodies(calls));
  }

  /** Null if the call does not ask for the time. */
  private static String replacement(InvokeInstruction call) {
    return REPLACED.get(
        call.owner().asInternalName()
            + "."
            + call.name().stringValue()
            + call.type().stringValue());
  }

  /** Replaces {@link System#currentTimeMillis}. */
  public static long currentTimeMillis() {
    return System.currentTimeMillis() + skew.toMillis();
  }

  /** Replaces {@link Instant#now()}. */
  public static Instant now() {
    return Instant.now().plus(skew);
  }

  /** Replaces {@link Clock#systemUTC}. */
  public static Clock clock() {
    return Clock.offset(Clock.system(ZoneOffset.UTC), skew);
  }

  /** Replaces {@link InstantSource#system}. */
  public static InstantSource source() {
    return SkewedClock::now;
  }

  /** Replaces {@link LocalDate#now(ZoneId)}. */
  public static LocalDate today(ZoneId zone) {
    return LocalDate.ofInstant(now(), zone);
  }
}
