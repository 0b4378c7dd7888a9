package io.coppice.learning.export;

import com.google.protobuf.InvalidProtocolBufferException;
import io.coppice.common.user.DataFormatException;
import io.coppice.learning.onnx.BlendGraph;
import io.coppice.learning.onnx.PackedWeights;
import io.coppice.learning.onnx.Precision;
import io.coppice.learning.onnx.PreparationGraph;
import io.coppice.learning.onnx.Protos;
import io.coppice.learning.onnx.proto.ModelProto;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;

/** An untrusted ONNX file that claims to be the export of a trained model. */
/*
 * Only identical bytes count as a match. Our parser ignores fields that runtimes obey, such as ONNX
 * functions, so two files that look the same here may still compute different things.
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
    METADATA,
    OTHER_BYTES,
    NONE
  }

  private final byte[] bytes;
  private final ModelProto onnx;

  /**
   * Reads the file once, without interpreting its graph.
   *
   * @throws DataFormatException if it cannot be read, or is not an ONNX model
   */
  public ExportedFile(Path file) {
    try {
      bytes = Files.readAllBytes(file);
      onnx = ModelProto.parseFrom(bytes);
    } catch (InvalidProtocolBufferException e) {
      throw new DataFormatException(e, "%s is not an ONNX model, or it is truncated.", file);
    } catch (IOException e) {
      throw DataFormatException.unreadable(file.toString(), e);
    }
  }

  /** The value of a metadata property; an empty string if the file lacks it. */
  public String claim(String key) {
    return property(onnx, key);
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
  public Difference compareWith(TrainedModel model, String coppiceVersion) {
    // A float32 file may store every zero. Expect that only if the file is long enough, so that a
    // small hostile file cannot exhaust the heap.
    boolean isPlain =
        !PackedWeights.isIn(onnx) && bytes.length > (long) Float.BYTES * model.layout().size();
    boolean allowsLists = model.precision() != Precision.FLOAT32 || !isPlain;
    ModelProto expected = OnnxFile.proto(model, coppiceVersion, !preprocesses(), allowsLists);
    if (Arrays.equals(bytes, expected.toByteArray())) {
      return Difference.NONE;
    }
    return Arrays.stream(Difference.values())
        .filter(where -> !part(onnx, where).equals(part(expected, where)))
        .findFirst()
        .orElse(Difference.OTHER_BYTES);
  }

  private static List<?> part(ModelProto model, Difference where) {
    return switch (where) {
      case PREPROCESSING ->
          List.of(property(model, PreparationGraph.METADATA), PreparationGraph.constants(model));
      case GRAPH -> List.of(model.getGraph().toBuilder().clearInitializer().build());
      case WEIGHTS -> model.getGraph().getInitializerList();
      case METADATA -> model.getMetadataPropsList();
      case OTHER_BYTES, NONE -> List.of();
    };
  }

  private static String property(ModelProto model, String key) {
    return Protos.toMap(model.getMetadataPropsList()).getOrDefault(key, "");
  }
}
