package peers;

import java.util.Arrays;
import java.util.Locale;
import java.util.StringJoiner;
import java.util.concurrent.TimeUnit;
import java.util.function.LongUnaryOperator;

/** Command-line handling, run calibration and output for the Pekko benchmarks. */
public final class Main {
    /** The JIT warmup time before each measurement. */
    private static final long WARM_UP = TimeUnit.SECONDS.toNanos(2);

    private Main() {}

    public static void main(String[] arguments) {
        int code = 0;
        try {
            if (arguments.length == 1 && arguments[0].equals("list")) {
                Workloads.ALL.keySet().forEach(System.out::println);
            } else if (arguments.length == 3 && Workloads.ALL.containsKey(arguments[0])) {
                long time = TimeUnit.MILLISECONDS.toNanos(positive(arguments[1]));
                long actors = positive(arguments[2]);
                System.out.println(Workloads.ALL.get(arguments[0]).run(new Workloads(time, actors)));
            } else {
                throw new IllegalArgumentException("usage: list | WORKLOAD MILLISECONDS ACTORS");
            }
        } catch (Throwable failure) {
            System.err.println(failure);
            code = 1;
        }
        // The threads of the actor system would keep the process alive.
        System.exit(code);
    }

    private static long positive(String argument) {
        long number = Long.parseLong(argument);
        if (number <= 0) {
            throw new IllegalArgumentException("not a positive number: " + argument);
        }
        return number;
    }

    /** The results of a workload. Unmeasured values are NaN. */
    record Figures(double perSecond, double p50, double p99, double bytesPerActor) {
        static Figures rate(double perSecond) {
            return new Figures(perSecond, Double.NaN, Double.NaN, Double.NaN);
        }

        /** Adds percentiles of the given latencies, in nanoseconds. */
        Figures latencies(long[] times) {
            long[] sorted = times.clone();
            Arrays.sort(sorted);
            return new Figures(perSecond, percentile(sorted, 50), percentile(sorted, 99), bytesPerActor);
        }

        /** By nearest rank. */
        private static double percentile(long[] sorted, int percent) {
            return sorted[(sorted.length * percent + 99) / 100 - 1];
        }

        /** One JSON object. */
        @Override
        public String toString() {
            StringJoiner json = new StringJoiner(",", "{", "}");
            add(json, "per_second", perSecond);
            add(json, "p50_ns", p50);
            add(json, "p99_ns", p99);
            add(json, "bytes_per_actor", bytesPerActor);
            return json.toString();
        }

        private static void add(StringJoiner json, String key, double value) {
            if (!Double.isNaN(value)) {
                json.add(String.format(Locale.ROOT, "\"%s\":%.1f", key, value));
            }
        }
    }

    /**
     * Returns the operations per second of a run of the target duration, after smaller runs for
     * warmup and calibration. {@code run} takes an operation count, a multiple of {@code unit}, and
     * returns the elapsed nanoseconds.
     */
    static double fill(long time, long unit, LongUnaryOperator run) {
        long start = System.nanoTime();
        long units = Math.max(1, 1000 / unit);
        while (true) {
            long took = run.applyAsLong(units * unit);
            double wanted = (double) units * time / took;
            if (took >= time / 8 && System.nanoTime() - start >= WARM_UP) {
                long operations = Math.max(1, (long) wanted) * unit;
                // Exclude the garbage of earlier runs from the measurement.
                System.gc();
                return perSecond(operations, run.applyAsLong(operations));
            }
            // Aim for a quarter of the duration, but cap the growth: early runs are slower.
            units = Math.max(units, Math.min((long) (wanted / 4), units * 32));
        }
    }

    /** Repeats work of a fixed size until it is warm. */
    static void warmUp(Runnable work) {
        long start = System.nanoTime();
        while (System.nanoTime() - start < WARM_UP) {
            work.run();
        }
        System.gc();
    }

    static double perSecond(long operations, long nanoseconds) {
        return operations * 1e9 / nanoseconds;
    }
}
