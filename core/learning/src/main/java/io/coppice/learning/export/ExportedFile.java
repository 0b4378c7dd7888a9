package io.coppice.learning.export;

import com.google.protobuf.InvalidProtocolBufferException;
import io.coppice.common.user.DataFormatException;
import io.coppice.data.DataFiles;
import io.coppice.learning.onnx.BlendGraph;
import io.coppice.learning.onnx.Computation;
import io.coppice.learning.onnx.PreparationGraph;
import io.coppice.learning.onnx.Protos;
import io.coppice.learning.onnx.proto.ModelProto;
import io.coppice.learning.onnx.proto.OperatorSetIdProto;
import io.coppice.learning.onnx.proto.StringStringEntryProto;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;

/** An untrusted ONNX file that claims to be the export of a trained model. */
/*
 * Files are compared by what they compute and claim, so the exporter may change names, order and
 * packing, and add metadata. Other operators, rounding or compaction are another computation: the
 * audit must then try the former export, too.
 *
 * Our parser ignores fields that runtimes obey, such as ONNX functions. So such fields must be
 * identical, and the file must hold nothing that parsing drops.
 */
public final class ExportedFile {

  /**
   * The first part in which two files differ. The later the constant, the more the files have in
   * common.
   */
  public enum Difference {
    PREPROCESSING,
    GRAPH,
    WEIGHTS,
    /** Numbers that only other runtimes use, such as those that preprocess a table. */
    CONSTANTS,
    METADATA,
    OTHER_BYTES,
    /** The privacy guarantee has the same epsilon, but other sentences. */
    WORDING,
    NONE
  }

  /** The operators of Coppice's own networks mean the same in these operator sets. */
  private static final int FIRST_SET = 15;

  private static final int LAST_SET = 23;

  private static final Pattern EPSILON = Pattern.compile("epsilon \\d+(\\.\\d+)?");

  private final ModelProto onnx;
  private final boolean isParsedWhole;

  /** Empty if the graph is malformed. */
  private final Optional<Computation> computation;

  /**
   * Reads the file once.
   *
   * @throws DataFormatException if it cannot be read, or is not an ONNX model
   */
  public ExportedFile(Path file) {
    try {
      byte[] bytes = DataFiles.bytes(file, Integer.MAX_VALUE / 1_000_000);
      DataFiles.checkRoom(file.toString(), 2.0 * bytes.length);
      onnx = ModelProto.parseFrom(bytes);
      isParsedWhole = Arrays.equals(bytes, onnx.toByteArray());
    } catch (InvalidProtocolBufferException e) {
      throw new DataFormatException(e, "%s is not an ONNX model, or it is truncated.", file);
    } catch (IOException e) {
      throw DataFormatException.unreadable(file.toString(), e);
    }
    computation = ifValid(Computation::of);
  }

  private <T> Optional<T> ifValid(Function<ModelProto, T> reader) {
    try {
      return Optional.of(reader.apply(onnx));
    } catch (IllegalArgumentException | ArithmeticException _) {
      return Optional.empty(); // equals nothing that Coppice exports
    }
  }

  /** The value of a metadata property; an empty string if the file lacks it. */
  public String claim(String key) {
    return Protos.toMap(onnx.getMetadataPropsList()).getOrDefault(key, "");
  }

  /** The keys of the metadata that {@link #compareWith} ignores, except for the version. */
  public List<String> otherMetadata() {
    return onnx.getMetadataPropsList().stream()
        .map(StringStringEntryProto::getKey)
        .filter(key -> !OnnxFile.CLAIMS.contains(key) && !key.equals(OnnxFile.VERSION))
        .toList();
  }

  /** Whether the file claims that a partner has blended or adapted the model. */
  public boolean isPersonal() {
    return BlendGraph.isIn(onnx) || claim(OnnxFile.PRIVACY).equals(TrainedModel.ADAPTED);
  }

  /** Whether the graph preprocesses the cells of a table. */
  public boolean preprocesses() {
    return !PreparationGraph.constants(onnx).isEmpty();
  }

  /**
   * Compares the file with a fresh export of a model. That export includes the preprocessing only
   * if the file does.
   */
  public Difference compareWith(TrainedModel model) {
    return OnnxFile.references(model, !preprocesses())
        .map(export -> compareWith(model, export))
        .max(Comparator.naturalOrder())
        .orElseThrow();
  }

  private Difference compareWith(TrainedModel model, ModelProto export) {
    Computation expected = Computation.of(export);
    boolean isOwn = model.architecture().onnx() == null;
    if (!ifValid(PreparationGraph::data).equals(Optional.of(PreparationGraph.data(export)))) {
      return Difference.PREPROCESSING;
    } else if (computation.isEmpty()
        || !computation.get().operators().equals(expected.operators())
        || differs(export, file -> frame(file, isOwn))) {
      return Difference.GRAPH;
    } else if (!computation.get().network().equals(expected.network())) {
      return Difference.WEIGHTS;
    } else if (!computation.get().whole().equals(expected.whole())) {
      return Difference.CONSTANTS;
    } else if (differs(export, ExportedFile::claims)) {
      return Difference.METADATA;
    } else if (!isParsedWhole || differs(export, ExportedFile::unread)) {
      return Difference.OTHER_BYTES;
    }
    return claim(OnnxFile.PRIVACY).equals(model.privacy()) ? Difference.NONE : Difference.WORDING;
  }

  private boolean differs(ModelProto export, Function<ModelProto, ?> part) {
    return !part.apply(onnx).equals(part.apply(export));
  }

  /** The inputs and outputs, and the operator sets that give the nodes their meaning. */
  private static List<?> frame(ModelProto model, boolean isOwn) {
    List<OperatorSetIdProto> sets =
        model.getOpsetImportList().stream()
            .map(
                set ->
                    isOwn && isFamiliar(set) ? set.toBuilder().setVersion(FIRST_SET).build() : set)
            .toList();
    return List.of(sets, model.getGraph().getInputList(), model.getGraph().getOutputList());
  }

  private static boolean isFamiliar(OperatorSetIdProto set) {
    return set.getDomain().isEmpty()
        && set.getVersion() >= FIRST_SET
        && set.getVersion() <= LAST_SET;
  }

  /** Keeps repeated keys, because runtimes do not agree on which of them counts. */
  private static List<String> claims(ModelProto model) {
    return model.getMetadataPropsList().stream()
        .filter(entry -> OnnxFile.CLAIMS.contains(entry.getKey()))
        .map(entry -> entry.getKey() + "=" + gist(entry))
        .sorted()
        .toList();
  }

  private static String gist(StringStringEntryProto entry) {
    return switch (entry.getKey()) {
      case PreparationGraph.METADATA -> ""; // compared after parsing
      case OnnxFile.PRIVACY ->
          EPSILON
              .matcher(entry.getValue())
              .results()
              .findFirst()
              .map(MatchResult::group)
              .orElse("");
      default -> entry.getValue();
    };
  }

  private static List<?> unread(ModelProto model) {
    return List.of(
        model.getUnknownFields(),
        model.getGraph().getUnknownFields(),
        model.getGraph().getSparseInitializerList());
  }
}
