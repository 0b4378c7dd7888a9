package io.coppice.learning.onnx;

import static io.coppice.common.Preconditions.checkArgument;

import com.google.protobuf.ByteString;
import com.google.protobuf.CodedInputStream;
import com.google.protobuf.InvalidProtocolBufferException;
import io.coppice.common.model.ParameterTensor;
import io.coppice.common.user.DataFormatException;
import io.coppice.data.DataFiles;
import io.coppice.data.GuardedInput;
import io.coppice.engine.nn.LayerStack;
import io.coppice.learning.onnx.proto.GraphProto;
import io.coppice.learning.onnx.proto.ModelProto;
import io.coppice.learning.onnx.proto.TensorProto;
import io.coppice.learning.onnx.proto.TensorProto.DataLocation;
import java.io.BufferedInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.channels.FileChannel;
import java.nio.channels.FileChannel.MapMode;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.util.Map;
import java.util.Optional;

/**
 * A parsed ONNX file. It may come from anybody, so sizes are limited, and files outside the model's
 * folder are not read.
 *
 * @param model in which packed tensors are initialisers without data
 * @param unpacked the values of these initialisers, in the order of the file
 */
record OnnxSource(ModelProto model, Map<TensorProto, SparseTensor> unpacked) {

  /** The limit of Protocol Buffers. */
  private static final long MAX_BYTES = Integer.MAX_VALUE;

  /** About this many copies of the weights are in memory while a network is read and used. */
  private static final int COPIES = 6;

  /** The approximate bytes per row and column of a tensor, even if all its weights are pruned. */
  private static final int BYTES_PER_UNIT = 64;

  /** A model without packed tensors. */
  OnnxSource(ModelProto model) {
    this(model, Map.of());
  }

  /** The values of a float initialiser. Throws if they do not match its shape. */
  SparseTensor values(TensorProto initializer) {
    return packed(initializer).orElseGet(() -> SparseTensor.of(Tensor.floats(initializer)));
  }

  /** The number of values that {@link #values} returns, without allocating them. */
  int count(TensorProto initializer) {
    return packed(initializer)
        .map(SparseTensor::count)
        .orElseGet(() -> Tensor.floatCount(initializer));
  }

  private Optional<SparseTensor> packed(TensorProto initializer) {
    // Only a tensor without data can be a key, and hashing a large one would be slow.
    boolean hasData = !initializer.getRawData().isEmpty() || initializer.getFloatDataCount() > 0;
    return Optional.ofNullable(hasData ? null : unpacked.get(initializer));
  }

  /**
   * Reads a model with its weights, also packed ones and those in a second file.
   *
   * @throws DataFormatException if it cannot be read, or is not a model
   */
  static OnnxSource read(Path file) {
    try {
      checkSize(file, Files.size(file));
      DataFiles.checkRoom(file.toString(), 2.0 * Files.size(file)); // the parser copies tensors
      ModelProto model;
      try (InputStream in = new BufferedInputStream(Files.newInputStream(file))) {
        CodedInputStream coded =
            CodedInputStream.newInstance(new GuardedInput(in, file.toString()));
        coded.setSizeLimit(Integer.MAX_VALUE);
        model = ModelProto.parseFrom(coded);
      }
      if (!model.hasGraph()) {
        throw new DataFormatException(file + " is not an ONNX model: it has no graph.");
      }
      return unpack(withExternalData(model, file), file);
    } catch (InvalidProtocolBufferException e) {
      throw new DataFormatException(e, file + " is not an ONNX model, or it is truncated.");
    } catch (IOException e) {
      throw DataFormatException.unreadable(file.toString(), e);
    }
  }

  private static OnnxSource unpack(ModelProto model, Path file) {
    try {
      return PackedWeights.unpack(model, /* marksActive= */ true);
    } catch (IllegalArgumentException e) {
      throw new DataFormatException(e, file + ": " + e.getMessage());
    } catch (ArithmeticException e) {
      throw new DataFormatException(e, file + ": the network is too large.");
    }
  }

  /**
   * Throws if so many weights would not fit into the heap. Call it before allocating them, because
   * a small packed file can expand to many weights.
   */
  static void checkMemory(long weights) {
    long most = Math.min(MAX_BYTES, Runtime.getRuntime().maxMemory() / COPIES) / Float.BYTES;
    checkArgument(
        weights <= most,
        "The network has %,d weights, but Java's memory holds only %,d.",
        weights,
        most);
  }

  /**
   * Throws if a network would not fit into the heap however sparse it is. A few bytes can claim any
   * number of channels, features or pixels.
   */
  static void checkMemory(LayerStack stack) {
    long bytes = Float.BYTES * stack.activations();
    for (ParameterTensor tensor : stack.layout().prunable()) {
      long rows = tensor.shape().getFirst();
      long columns = tensor.size() / rows;
      bytes += BYTES_PER_UNIT * (rows + columns);
    }
    long heap = Runtime.getRuntime().maxMemory();
    checkArgument(
        bytes <= heap,
        "The network's layers need %,d MB at any density, but Java has only %,d MB; give it"
            + " more, such as with COPPICE_JAVA_OPTS=-Xmx8g.",
        bytes / 1_000_000,
        heap / 1_000_000);
  }

  private static void checkSize(Path file, long bytes) {
    if (bytes > MAX_BYTES) {
      throw new DataFormatException(
          "%s has %,d MiB; Coppice reads models of less than 2 GiB.", file, bytes >> 20);
    }
  }

  private static ModelProto withExternalData(ModelProto model, Path file) throws IOException {
    GraphProto.Builder graph = model.getGraph().toBuilder();
    long total = 0;
    for (int i = 0; i < graph.getInitializerCount(); i++) {
      TensorProto tensor = graph.getInitializer(i);
      if (tensor.getDataLocation() == DataLocation.EXTERNAL) {
        ByteString data = external(tensor, file);
        total += data.size();
        checkSize(file, total);
        graph.setInitializer(
            i,
            tensor.toBuilder()
                .setRawData(data)
                .clearExternalData()
                .setDataLocation(DataLocation.DEFAULT));
      }
    }
    return total == 0 ? model : model.toBuilder().setGraph(graph).build();
  }

  private static ByteString external(TensorProto tensor, Path model) throws IOException {
    Map<String, String> entries = Protos.toMap(tensor.getExternalDataList());
    String location = entries.getOrDefault("location", "");
    Path folder = model.toAbsolutePath().getParent().toRealPath();
    Path data;
    try {
      data = folder.resolve(location);
    } catch (InvalidPathException e) {
      throw new DataFormatException(e, model + " names an invalid data file: " + location);
    }
    if (!Files.isRegularFile(data)) {
      throw new DataFormatException(
          "%s has its weights in %s, which is missing; keep both files in one folder.",
          model, location);
    }
    if (!data.toRealPath().startsWith(folder)) {
      throw new DataFormatException(
          "%s has its weights in %s, outside its folder; Coppice does not read there.",
          model, location);
    }
    try (FileChannel channel = FileChannel.open(data)) {
      long offset = Long.parseLong(entries.getOrDefault("offset", "0"));
      long length =
          entries.containsKey("length")
              ? Long.parseLong(entries.get("length"))
              : channel.size() - offset;
      if (offset < 0 || length < 0 || length > channel.size() - offset) {
        throw new DataFormatException("%s is too short for tensor %s.", data, tensor.getName());
      }
      checkSize(data, length);
      DataFiles.checkRoom(data.toString(), (double) length);
      return ByteString.copyFrom(channel.map(MapMode.READ_ONLY, offset, length));
    } catch (NumberFormatException e) {
      throw new DataFormatException(
          e, model + ": tensor " + tensor.getName() + " has no valid place in " + location + ".");
    }
  }
}
