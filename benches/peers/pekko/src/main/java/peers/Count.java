package peers;

import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.atomic.LongAdder;
import java.util.concurrent.locks.LockSupport;

/** Event counters that let workloads verify that the work completed. */
enum Count {
    /** Actors that have started. */
    STARTED,
    /** Completed goals: a full batch, a token's last hop, or a finished caller. */
    DONE,
    /** Actors that have stopped. */
    ENDED;

    /** Detects lost messages. Much longer than any run. */
    private static final long LIMIT = TimeUnit.MINUTES.toNanos(5);

    private static final AtomicReference<Throwable> FAILURE = new AtomicReference<>();

    private final LongAdder events = new LongAdder();

    void add() {
        events.increment();
    }

    /** Fails the waiting main thread, to which an actor cannot throw. */
    static void fail(Throwable failure) {
        FAILURE.compareAndSet(null, failure);
    }

    /** Runs the work, waits for the expected events, and returns the elapsed nanoseconds. */
    long time(long expected, Runnable work) {
        long goal = events.sum() + expected;
        long start = System.nanoTime();
        work.run();
        while (events.sum() < goal) {
            LockSupport.parkNanos(100_000);
            if (FAILURE.get() != null) {
                throw new IllegalStateException(FAILURE.get());
            }
            if (System.nanoTime() - start > LIMIT) {
                throw new IllegalStateException((goal - events.sum()) + " × " + this + " missing");
            }
        }
        long took = System.nanoTime() - start;
        if (events.sum() != goal) {
            throw new IllegalStateException("more " + this + " than expected");
        }
        return took;
    }
}
