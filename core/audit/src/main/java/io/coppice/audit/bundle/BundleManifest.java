package io.coppice.audit.bundle;

import static io.coppice.common.Preconditions.checkArgument;

import com.fasterxml.jackson.annotation.JsonProperty;
import com.fasterxml.jackson.annotation.JsonValue;
import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.core.StreamReadFeature;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.JsonMappingException;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.MapperFeature;
import com.fasterxml.jackson.databind.SerializationFeature;
import com.fasterxml.jackson.databind.json.JsonMapper;
import io.coppice.common.Failures;
import io.coppice.common.PlainText;
import io.coppice.common.WholeFile;
import io.coppice.schemas.Digests;
import io.coppice.schemas.LogFormat;
import io.coppice.schemas.LogKeys;
import io.coppice.schemas.Topic;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.Arrays;
import java.util.Collections;
import java.util.EnumMap;
import java.util.EnumSet;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/**
 * The content of a bundle, as listed in {@code manifest.json}. Its digest covers the digests of all
 * files, and so the whole bundle.
 *
 * @param coppice version of Coppice that exported it
 * @param runId the run whose evidence it is
 * @param exported time of the export, UTC
 * @param log where the log was, for people; one line
 * @param partitions number of partitions of the {@link #FIRST_TOPICS}, and of later ones in use
 * @param head the ledger's end; null if no round was closed
 * @param files in the order of topics and partitions
 * @param digest SHA-256 of {@link #content}, in hexadecimal
 */
public record BundleManifest(
    String format,
    int version,
    String coppice,
    @JsonProperty("run") String runId,
    String exported,
    String log,
    @JsonProperty("ledger") LedgerHead head,
    @JsonProperty("topics") Map<Topic, Integer> partitions,
    List<BundleFile> files,
    String digest) {

  /** The manifest's name in the bundle. */
  public static final String FILE = "manifest.json";

  private static final String FORMAT = "coppice-evidence-bundle";
  private static final int VERSION = LogFormat.CURRENT;

  /** More than any cluster supports. */
  private static final int MAX_PARTITIONS = 1_000_000;

  /** The topics of every manifest. Later ones are listed only if the run has records in them. */
  static final Set<Topic> FIRST_TOPICS =
      Collections.unmodifiableSet(EnumSet.range(Topic.RUNS, Topic.REJECTS));

  private static final Pattern LINE = Pattern.compile("\\P{Cntrl}{0,1000}");

  /** JSON names topics by their suffixes. */
  private interface TopicName {
    @JsonValue
    String suffix();
  }

  // Rejects unknown and repeated fields, because the digest does not cover them.
  private static final JsonMapper JSON =
      JsonMapper.builder()
          .addMixIn(Topic.class, TopicName.class)
          .enable(SerializationFeature.INDENT_OUTPUT)
          .enable(StreamReadFeature.STRICT_DUPLICATE_DETECTION)
          .enable(DeserializationFeature.FAIL_ON_TRAILING_TOKENS)
          .enable(DeserializationFeature.FAIL_ON_MISSING_CREATOR_PROPERTIES)
          .disable(MapperFeature.AUTO_DETECT_IS_GETTERS)
          .build();

  public BundleManifest {
    for (String line : List.of(coppice, exported, log, head == null ? "" : head.digest())) {
      checkArgument(LINE.matcher(line).matches(), "'%s' is not one line of text", line);
    }
    checkArgument(LogKeys.isName(runId), "'%s' is not a run id", runId);
    partitions = new EnumMap<>(partitions);
    for (Topic topic : Topic.values()) {
      int count = partitions.getOrDefault(topic, FIRST_TOPICS.contains(topic) ? 0 : 1);
      checkArgument(
          count > 0 && count <= MAX_PARTITIONS, "topic %s has no partitions", topic.suffix());
    }
    files = List.copyOf(files);
    Set<String> names = new HashSet<>();
    for (BundleFile file : files) {
      boolean exists =
          file.partition() >= 0 && file.partition() < partitions.getOrDefault(file.topic(), 0);
      checkArgument(
          exists && !file.topic().isInternal(), "the log has no partition for %s", file.name());
      checkArgument(names.add(file.name()), "it lists %s twice", file.name());
    }
  }

  /** A manifest with the digest of its content. */
  static BundleManifest of(
      String coppice,
      String runId,
      Instant exported,
      String log,
      Map<Topic, Integer> partitions,
      LedgerHead head,
      List<BundleFile> files) {
    String time = exported.toString();
    Function<String, BundleManifest> with =
        digest ->
            new BundleManifest(
                FORMAT, VERSION, coppice, runId, time, log, head, partitions, files, digest);
    return with.apply(with.apply("").digestOfContent());
  }

  /**
   * Reads the manifest of a bundle. {@link #isIntact} says whether its digest holds.
   *
   * @throws BundleFormatException if it is missing or malformed, or has another {@link LogFormat}
   */
  static BundleManifest read(Path directory) {
    Path file = directory.resolve(FILE);
    if (!Files.isRegularFile(file)) {
      throw new BundleFormatException(
          directory + " is not an evidence bundle: it has no " + FILE + ".");
    }
    try {
      JsonNode json = JSON.readTree(file.toFile());
      if (!json.path("format").asText().equals(FORMAT) || !json.path("version").isInt()) {
        throw new BundleFormatException(
            "%s has format %s, version %s; this program reads %s, version %d.",
            file, json.path("format"), json.path("version"), FORMAT, VERSION);
      }
      Failures.throwIf(
          LogFormat.refusal("The bundle " + directory, List.of(json.path("version").asInt())),
          sentence -> new BundleFormatException("%s", sentence));
      for (Map.Entry<String, JsonNode> topic : json.path("topics").properties()) {
        if (Topic.bySuffix(topic.getKey()).isEmpty() && lacksNoTopic(json)) {
          throw new BundleFormatException(
              "The bundle %s needs a newer Coppice, because this version does not know its topic %.80s.",
              directory, PlainText.line(topic.getKey()));
        }
      }
      return JSON.treeToValue(json, BundleManifest.class);
    } catch (JsonProcessingException e) {
      String problem =
          e.getCause() instanceof IllegalArgumentException cause
              ? cause.getMessage()
              : e instanceof JsonMappingException wrong && !wrong.getPath().isEmpty()
                  ? "'"
                      + wrong.getPath().getLast().getFieldName()
                      + "' is missing, unknown or of the wrong type"
                  : "it is damaged, incomplete, or has a field twice";
      throw new BundleFormatException(e, file + " is not a manifest: " + problem + ".");
    } catch (IOException e) {
      throw new BundleFormatException(e, file + " cannot be read: " + e.getMessage() + ".");
    }
  }

  private static boolean lacksNoTopic(JsonNode manifest) {
    return FIRST_TOPICS.stream().allMatch(topic -> manifest.path("topics").has(topic.suffix()));
  }

  void write(Path directory) throws IOException {
    String json = JSON.writeValueAsString(this) + "\n";
    WholeFile.write(directory.resolve(FILE), part -> Files.writeString(part, json));
  }

  /** Whether the digest matches the content. */
  public boolean isIntact() {
    return digest.equals(digestOfContent());
  }

  private String digestOfContent() {
    return Digests.sha256(content().getBytes(StandardCharsets.UTF_8));
  }

  /** The text whose SHA-256 is the digest. Every line ends with a line feed. */
  public String content() {
    StringBuilder text = new StringBuilder();
    line(text, FORMAT, VERSION);
    line(text, "coppice", coppice);
    line(text, "run", runId);
    line(text, "exported", exported);
    line(text, "log", log);
    if (head == null) {
      line(text, "ledger", "none");
    } else {
      String state = head.finished() ? "finished" : "unfinished";
      line(text, "ledger", head.round(), state, head.digest());
    }
    partitions.forEach((topic, count) -> line(text, "topic", topic.suffix(), count));
    for (BundleFile f : files) {
      line(
          text,
          "file",
          f.name(),
          f.records(),
          f.firstOffset(),
          f.lastOffset(),
          f.bytes(),
          f.sha256());
    }
    return text.toString();
  }

  private static void line(StringBuilder text, Object... words) {
    text.append(Arrays.stream(words).map(String::valueOf).collect(Collectors.joining(" ")))
        .append('\n');
  }

  /** The ledger's end; empty if no round was closed. */
  public Optional<LedgerHead> ledger() {
    return Optional.ofNullable(head);
  }

  /** The file of a partition; empty if the run has no record in it. */
  public Optional<BundleFile> file(Topic topic, int partition) {
    return files.stream()
        .filter(file -> file.topic() == topic && file.partition() == partition)
        .findFirst();
  }

  /** Number of records in all files. */
  public long records() {
    return files.stream().mapToLong(BundleFile::records).sum();
  }

  /** Length of all files together. */
  public long bytes() {
    return files.stream().mapToLong(BundleFile::bytes).sum();
  }
}
