package io.coppice.engine;

import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.util.List;
import java.util.Properties;
import org.bytedeco.openblas.global.openblas;
import org.nd4j.common.config.ND4JSystemProperties;
import org.nd4j.linalg.api.buffer.DataType;
import org.nd4j.linalg.api.ndarray.INDArray;
import org.nd4j.linalg.api.ops.DynamicCustomOp;
import org.nd4j.linalg.api.ops.OpContext;
import org.nd4j.linalg.factory.Nd4j;
import org.nd4j.nativeblas.NativeOpsHolder;

/**
 * ND4J's product of weights and inputs. It is bound to its arrays once, because that costs more
 * than a small product. The arrays are outside the heap; {@link #close} frees them.
 */
final class NativeProduct implements AutoCloseable {

  static {
    Properties properties = System.getProperties();
    properties.putIfAbsent(ND4JSystemProperties.LOG_INITIALIZATION, "false");
    // A limit derived from -Xmx would end in endless System.gc().
    properties.putIfAbsent(ND4JSystemProperties.JAVACPP_MEMORY_MAX_BYTES, "0");
    properties.putIfAbsent(ND4JSystemProperties.JAVACPP_MEMORY_MAX_PHYSICAL_BYTES, "0");
    // Runs are evaluated side by side. The launchers set OMP_NUM_THREADS=1 for oneDNN.
    Nd4j.getEnvironment().setMaxThreads(1);
    Nd4j.getEnvironment().setMaxMasterThreads(1);
    NativeOpsHolder.getInstance().getDeviceNativeOps().setOmpNumThreads(1);
    openblas.blas_set_num_threads(1);
    Nd4j.getMemoryManager().togglePeriodicGc(false);
  }

  private final DynamicCustomOp op = DynamicCustomOp.builder("matmul").build();
  private final OpContext context = Nd4j.getExecutioner().buildContext();
  private final INDArray weights;
  private final INDArray x;
  private final INDArray y;

  NativeProduct(int rows, int columns, int batch) {
    weights = Nd4j.zeros(DataType.FLOAT, rows, columns);
    x = Nd4j.zeros(DataType.FLOAT, columns, batch);
    y = Nd4j.zeros(DataType.FLOAT, rows, batch);
    context.setInputArrays(List.of(weights, x));
    context.setOutputArrays(List.of(y));
    context.setIArguments(0, 0); // neither is transposed
  }

  @SuppressWarnings("restricted") // the length is that of the allocation
  private static MemorySegment memory(INDArray array) {
    return MemorySegment.ofAddress(array.data().address())
        .reinterpret(array.length() * Float.BYTES);
  }

  /** Takes the weights, row by row. */
  void load(float[] values) {
    memory(weights).copyFrom(MemorySegment.ofArray(values));
  }

  /**
   * @param count values of the input, {@code [column][sample]}; those after them count as zero
   * @param output takes {@code [row][sample]}
   */
  void compute(float[] input, int count, float[] output) {
    MemorySegment.copy(input, 0, memory(x), ValueLayout.JAVA_FLOAT, 0, count);
    Nd4j.getExecutioner().exec(op, context);
    MemorySegment.ofArray(output).copyFrom(memory(y));
  }

  @Override
  public void close() {
    List.of(weights, x, y).forEach(INDArray::close);
  }
}
