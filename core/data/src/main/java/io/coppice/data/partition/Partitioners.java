package io.coppice.data.partition;

import static io.coppice.common.Preconditions.checkArgument;
import static io.coppice.common.Preconditions.illegal;

import io.coppice.common.random.SplitMix64;
import io.coppice.common.user.DataFormatException;
import io.coppice.data.Dataset;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.IntUnaryOperator;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** The ways to divide samples among agents. */
public final class Partitioners {

  /** Separates the names of merged sites. */
  public static final String JOINED = " + ";

  private Partitioners() {}

  /**
   * Finds a partitioner by name: {@code iid}, {@code dirichlet:ALPHA}, {@code by:COLUMN} or {@code
   * file:PATH}.
   *
   * @throws IllegalArgumentException if there is no such partitioner, or alpha is not above 0
   * @throws DataFormatException if the file cannot be read
   */
  public static Partitioner parse(String name) {
    if (name.equals("iid")) {
      return Partitioners::iid;
    }
    if (name.startsWith("by:")) {
      return new GroupPartitioner(name.substring("by:".length()), Map.of(), 0);
    }
    if (name.startsWith("dirichlet:")) {
      return new DirichletPartitioner(alpha(name));
    }
    if (name.startsWith("file:")) {
      try {
        return PartitionFile.read(Path.of(name.substring("file:".length())));
      } catch (InvalidPathException e) {
        throw new IllegalArgumentException("The partition '" + name + "' must name a file.", e);
      }
    }
    throw illegal(
        "There is no partition '%s'; use iid, dirichlet:ALPHA (such as dirichlet:0.5), by:COLUMN or"
            + " file:PATH.",
        name);
  }

  private static double alpha(String name) {
    String alpha = name.substring("dirichlet:".length());
    try {
      return Double.parseDouble(alpha);
    } catch (NumberFormatException e) {
      throw new IllegalArgumentException(
          "In the partition '" + name + "' alpha must be a number above 0, not '" + alpha + "'.",
          e);
    }
  }

  /**
   * Shuffles the groups of related samples, and gives each agent the same number, give or take one.
   */
  private static int[][] iid(Dataset data, int agents, long seed) {
    checkAgents(data, agents);
    List<int[]> groups = List.of(data.groups());
    int count = groups.size();
    checkArgument(
        agents <= count, "The samples form %d groups; use at most as many agents.", count);
    int[] order = new SplitMix64(seed).permutation(count);
    IntUnaryOperator start = agent -> (int) ((long) count * agent / agents);
    return IntStream.range(0, agents)
        .mapToObj(
            a -> samples(groups, order, start.applyAsInt(a), start.applyAsInt(a + 1)).toArray())
        .toArray(int[][]::new);
  }

  /** The samples of the groups from {@code order[from]} up to, but excluding, {@code order[to]}. */
  static IntStream samples(List<int[]> groups, int[] order, int from, int to) {
    return Arrays.stream(order, from, to).flatMap(group -> Arrays.stream(groups.get(group)));
  }

  /** The groups of each class. A group with several classes counts for the rarest one. */
  static List<List<int[]>> byClass(Dataset data) {
    IntUnaryOperator label = i -> data.target().isPresent() ? 0 : Math.max(0, data.label(i));
    int[] counts = new int[data.classes()];
    IntStream.range(0, data.size()).forEach(i -> counts[label.applyAsInt(i)]++);
    List<List<int[]>> classes =
        Stream.<List<int[]>>generate(ArrayList::new).limit(counts.length).toList();
    for (int[] group : data.groups()) {
      int rarest = label.applyAsInt(group[0]);
      for (int sample : group) {
        rarest =
            counts[label.applyAsInt(sample)] < counts[rarest] ? label.applyAsInt(sample) : rarest;
      }
      classes.get(rarest).add(group);
    }
    return classes;
  }

  /**
   * Partitions by a column, each of whose values is a site. Each agent gets whole sites.
   *
   * @param joined maps the name of each merged site to the combined name
   */
  private record GroupPartitioner(String column, Map<String, String> joined, int least)
      implements Partitioner {

    @Override
    public Partitioner joiningSites(Dataset data, int people) {
      List<int[]> sites = new ArrayList<>(sites(data).values());
      Comparator<int[]> bySize = Comparator.comparing(site -> data.subset(site).people());
      sites.sort(bySize);
      Map<String, String> names = new HashMap<>();
      while (sites.size() > 1 && data.subset(sites.getFirst()).people() < people) {
        int[] both =
            IntStream.concat(Arrays.stream(sites.removeFirst()), Arrays.stream(sites.removeFirst()))
                .toArray();
        Set<String> values = new TreeSet<>();
        Arrays.stream(both).forEach(i -> values.add(site(data, i)));
        values.forEach(value -> names.put(value, String.join(JOINED, values)));
        sites.add(both);
        sites.sort(bySize);
      }
      return new GroupPartitioner(column, names, least);
    }

    @Override
    public Partitioner withAtLeast(int samples) {
      return new GroupPartitioner(column, joined, samples);
    }

    private String site(Dataset data, int sample) {
      String value = data.cell(sample, column);
      String name = value.isEmpty() ? "(no " + column + ")" : value;
      return joined.getOrDefault(name, name);
    }

    @Override
    public Dataset prepare(Dataset data) {
      return data.without(column);
    }

    @Override
    public Map<String, int[]> sites(Dataset data) {
      Map<String, Integer> first = new HashMap<>();
      Map<String, int[]> sites = new LinkedHashMap<>();
      for (int[] own : data.groupedBy(i -> first.computeIfAbsent(site(data, i), _ -> i))) {
        sites.put(site(data, own[0]), own);
      }
      return sites;
    }

    @Override
    public int[][] split(Dataset data, int agents, long seed) {
      checkAgents(data, agents);
      // With more sites than agents, merge the small sites first.
      Partitioner joining =
          least > 0 && agents < sites(data).size() ? joiningSites(data, least) : this;
      int[][] groups =
          (joining.sites(data).size() < agents ? this : joining)
              .sites(data)
              .values()
              .toArray(int[][]::new);
      checkArgument(
          agents <= groups.length,
          "%s has %d different values to train on; that is too few for %d agents.",
          column,
          groups.length,
          agents);
      int[] owners = new int[data.size()];
      for (int g = 0; g < groups.length; g++) {
        for (int sample : groups[g]) {
          owners[sample] = (int) ((long) agents * g / groups.length);
        }
      }
      return data.groupedBy(sample -> owners[sample]);
    }
  }

  static void checkAgents(Dataset data, int agents) {
    checkArgument(agents >= 1, "At least 1 agent is needed, not %d.", agents);
    checkArgument(
        agents <= data.size(), "%d samples are not enough for %d agents.", data.size(), agents);
  }
}
