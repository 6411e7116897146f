package peers;

import com.typesafe.config.ConfigFactory;
import java.util.Arrays;
import org.apache.pekko.NotUsed;
import org.apache.pekko.actor.ActorSystem;
import org.apache.pekko.stream.FlowShape;
import org.apache.pekko.stream.javadsl.Broadcast;
import org.apache.pekko.stream.javadsl.Flow;
import org.apache.pekko.stream.javadsl.GraphDSL;
import org.apache.pekko.stream.javadsl.Merge;
import org.apache.pekko.stream.javadsl.Source;

/** The workloads of the `streams` benchmark, on Pekko Streams with its default settings. */
public final class Streams {
  private static final int ELEMENTS = 2_000_000;
  private static final long WARMUP_NANOS = 3_000_000_000L;

  private Streams() {}

  public static void main(String[] args) {
    var system = ActorSystem.create("streams", ConfigFactory.defaultReference());
    var numbers = Source.range(0, ELEMENTS - 1);
    long sum = (long) ELEMENTS * (ELEMENTS - 1) / 2;
    long evenSum = (long) (ELEMENTS / 2) * (ELEMENTS / 2 - 1);
    try {
      measure(system, "fused", numbers.map(n -> n * 3).filter(n -> n % 2 == 0), 3 * evenSum);
      measure(system, "async boundary", numbers.async(), sum);
      measure(system, "broadcast, merge", numbers.via(diamond()), 2 * sum);
    } finally {
      system.terminate();
    }
  }

  private static Flow<Integer, Integer, NotUsed> diamond() {
    return Flow.fromGraph(GraphDSL.create(graph -> {
      var broadcast = graph.add(Broadcast.<Integer>create(2));
      var merge = graph.add(Merge.<Integer>create(2));
      graph.from(broadcast).toFanIn(merge);
      graph.from(broadcast).toFanIn(merge);
      return FlowShape.of(broadcast.in(), merge.out());
    }));
  }

  /** Prints the median rate of five runs, after a warmup. */
  private static void measure(ActorSystem system, String name, Source<Integer, NotUsed> source, long expected) {
    for (long start = System.nanoTime(); System.nanoTime() - start < WARMUP_NANOS; ) {
      rate(system, source, expected);
    }
    double[] rates = new double[5];
    Arrays.setAll(rates, round -> rate(system, source, expected));
    Arrays.sort(rates);
    System.out.printf("%-18s pekko %6.1f M/s%n", name, rates[2]);
  }

  private static double rate(ActorSystem system, Source<Integer, NotUsed> source, long expected) {
    long start = System.nanoTime();
    long sum = source.runFold(0L, (total, n) -> total + n, system).toCompletableFuture().join();
    if (sum != expected) {
      throw new IllegalStateException("expected the sum " + expected + ", got " + sum);
    }
    return ELEMENTS * 1e3 / (System.nanoTime() - start);
  }
}
