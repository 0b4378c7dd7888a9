package io.coppice.data.partition;

import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.exc.MismatchedInputException;
import com.fasterxml.jackson.databind.json.JsonMapper;
import io.coppice.common.user.DataFormatException;
import io.coppice.data.DataFiles;
import io.coppice.data.Dataset;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.stream.IntStream;

/**
 * A partition of the samples among agents, from a JSON file: a list with one list of sample indices
 * per agent. Or an object with that list as {@code clients}, and optionally with {@code
 * initial_pruning_indices}.
 *
 * @param clients the samples of each agent
 * @param initialPruningIndices the samples for pruning before round 0; may be empty
 */
@SuppressWarnings("ArrayRecordComponent") // equals and hashCode are never used
public record PartitionFile(Path file, int[][] clients, int[] initialPruningIndices)
    implements Partitioner {

  private static final JsonMapper MAPPER =
      JsonMapper.builder()
          .disable(DeserializationFeature.ACCEPT_FLOAT_AS_INT)
          .enable(DeserializationFeature.FAIL_ON_TRAILING_TOKENS)
          .build();

  /**
   * Reads a file.
   *
   * @throws DataFormatException if it is not such a file, or an index is negative or occurs twice
   */
  public static PartitionFile read(Path file) {
    try (InputStream in = DataFiles.open(file)) {
      JsonNode tree = MAPPER.readTree(in);
      JsonNode clients = tree.isObject() ? tree.path("clients") : tree;
      JsonNode pruning = tree.path("initial_pruning_indices");
      return new PartitionFile(
              file,
              MAPPER.treeToValue(clients, int[][].class),
              pruning.isArray() ? MAPPER.treeToValue(pruning, int[].class) : new int[0])
          .checked();
    } catch (MismatchedInputException e) {
      throw new DataFormatException(e, "%s must have a list of whole numbers per agent.", file);
    } catch (IOException e) {
      throw DataFormatException.unreadable(file.toString(), e);
    }
  }

  private PartitionFile checked() {
    if (clients == null || Arrays.stream(clients).anyMatch(share -> share.length == 0)) {
      throw new DataFormatException("%s must have at least one index per agent.", file);
    }
    int[] all = Arrays.stream(clients).flatMapToInt(Arrays::stream).sorted().toArray();
    if (all.length > 0 && all[0] < 0) {
      throw new DataFormatException("%s has the index %d; indices start at 0.", file, all[0]);
    }
    for (int i = 1; i < all.length; i++) {
      if (all[i] == all[i - 1]) {
        throw new DataFormatException(
            "%s: index %d occurs twice; a sample has one agent.", file, all[i]);
      }
    }
    return this;
  }

  /**
   * Returns the file's partition; the seed has no effect.
   *
   * @throws DataFormatException if the file is for another number of agents, or an index is not in
   *     the data
   */
  @Override
  public int[][] split(Dataset data, int agents, long seed) {
    if (agents != clients.length) {
      throw new DataFormatException(
          "%s divides samples among %d agents, but there are %d.", file, clients.length, agents);
    }
    int last =
        IntStream.concat(
                Arrays.stream(clients).flatMapToInt(Arrays::stream),
                Arrays.stream(initialPruningIndices))
            .max()
            .orElse(0);
    if (last >= data.size()) {
      throw new DataFormatException(
          "%s names sample %d, but the data has only samples 0 to %d.",
          file, last, data.size() - 1);
    }
    return clients;
  }
}
