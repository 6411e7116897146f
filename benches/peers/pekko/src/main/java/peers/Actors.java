package peers;

import java.time.Duration;
import java.util.function.LongConsumer;
import org.apache.pekko.actor.typed.ActorRef;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.actor.typed.Behavior;
import org.apache.pekko.actor.typed.PostStop;
import org.apache.pekko.actor.typed.Signal;
import org.apache.pekko.actor.typed.javadsl.ActorContext;
import org.apache.pekko.actor.typed.javadsl.AskPattern;
import org.apache.pekko.actor.typed.javadsl.Behaviors;

/** The actors of all workloads. Pekko's functional style avoids a chain of matchers per message. */
final class Actors {
    private static final Duration ASK_TIMEOUT = Duration.ofSeconds(5);

    /** Children of each inner actor of a tree. */
    private static final long BRANCHES = 10;

    private Actors() {}

    /** A function to run in an actor. */
    interface Work {
        void run(ActorContext<Work> context);
    }

    /** Runs the work that it receives. */
    static Behavior<Work> worker() {
        return Behaviors.receive((context, work) -> {
            try {
                work.run(context);
            } catch (RuntimeException failure) {
                Count.fail(failure);
            }
            return Behaviors.same();
        });
    }

    sealed interface ToCounter {}

    record Hit(long value) implements ToCounter {}

    record Sum(ActorRef<Long> replyTo) implements ToCounter {}

    /** Sums numbers and reports each full batch. */
    static final class Counter {
        private final long every;
        private long left;
        private long sum;

        private Counter(long every) {
            this.every = every;
            this.left = every;
        }

        static Behavior<ToCounter> every(long numbers) {
            return Behaviors.setup(context -> {
                Count.STARTED.add();
                return Behaviors.receive(new Counter(numbers)::onMessage, Counter::onSignal);
            });
        }

        private Behavior<ToCounter> onMessage(ActorContext<ToCounter> context, ToCounter message) {
            if (message instanceof Hit hit) {
                sum += hit.value;
                if (--left == 0) {
                    left = every;
                    Count.DONE.add();
                }
            } else if (message instanceof Sum ask) {
                ask.replyTo.tell(sum);
            }
            return Behaviors.same();
        }

        private static Behavior<ToCounter> onSignal(ActorContext<ToCounter> context, Signal signal) {
            if (signal instanceof PostStop) {
                Count.ENDED.add();
            }
            return Behaviors.same();
        }
    }

    sealed interface ToNode {}

    record Link(ActorRef<ToNode> next) implements ToNode {}

    record Token(long hops) implements ToNode {}

    /** A ring actor. Receives its successor, then forwards tokens until no hops remain. */
    static Behavior<ToNode> node() {
        return Behaviors.receiveMessage(link -> relay(((Link) link).next));
    }

    private static Behavior<ToNode> relay(ActorRef<ToNode> next) {
        return Behaviors.receiveMessage(message -> {
            long hops = ((Token) message).hops;
            if (hops > 0) {
                next.tell(new Token(hops - 1));
            } else {
                Count.DONE.add();
            }
            return Behaviors.same();
        });
    }

    /** An inner actor or a leaf. Sends the sum of its leaves to its parent and stops. */
    static Behavior<Long> tree(long first, long leaves, LongConsumer up) {
        return Behaviors.setup(context -> {
            if (leaves == 1) {
                up.accept(first);
                return Behaviors.stopped();
            }
            long each = leaves / BRANCHES;
            LongConsumer here = context.getSelf()::tell;
            for (long child = 0; child < BRANCHES; child++) {
                context.spawnAnonymous(tree(first + child * each, each, here));
            }
            return sums(BRANCHES, 0, up);
        });
    }

    private static Behavior<Long> sums(long missing, long sum, LongConsumer up) {
        return Behaviors.receiveMessage(number -> {
            if (missing > 1) {
                return sums(missing - 1, sum + number, up);
            }
            up.accept(sum + number);
            return Behaviors.stopped();
        });
    }

    /**
     * Asks a counter for its sum and handles the reply on the dispatcher. Otherwise, as with Java's
     * {@code ActorContext.ask}, it would run on the JVM's common pool, which starts a thread per
     * reply on two cores.
     */
    static void ask(ActorRef<ToCounter> asked, ActorSystem<?> system, LongConsumer then) {
        AskPattern.ask(asked, Sum::new, ASK_TIMEOUT, system.scheduler()).whenCompleteAsync((answer, failure) -> {
            if (failure == null) {
                then.accept(answer);
            } else {
                Count.fail(failure);
            }
        }, system.executionContext());
    }

    /** Asks a counter sequentially and receives the replies as messages. */
    static Behavior<Long> asker(ActorRef<ToCounter> asked, Asks asks) {
        return Behaviors.setup(context -> {
            ActorSystem<?> system = context.getSystem();
            LongConsumer here = context.getSelf()::tell;
            asks.start();
            ask(asked, system, here);
            return Behaviors.receiveMessage(answer -> {
                if (!asks.another(answer)) {
                    return Behaviors.stopped();
                }
                asks.start();
                ask(asked, system, here);
                return Behaviors.same();
            });
        });
    }

    /** Counts sequential asks, checks their replies and records latencies. */
    static final class Asks {
        /** The expected reply. */
        static final long ANSWER = 7;

        private final long asks;
        private final long[] times;
        private long answers;
        private long started;

        /** Records the latency of the first {@code timed} asks. */
        Asks(long asks, int timed) {
            this.asks = asks;
            this.times = new long[timed];
        }

        long[] times() {
            return times;
        }

        void start() {
            if (answers < times.length) {
                started = System.nanoTime();
            }
        }

        /** Records a reply and returns whether more asks remain. */
        boolean another(long answer) {
            if (answers < times.length) {
                times[(int) answers] = System.nanoTime() - started;
            }
            if (answer != ANSWER) {
                Count.fail(new IllegalStateException("an ask was answered with " + answer));
                return false;
            }
            if (++answers < asks) {
                return true;
            }
            Count.DONE.add();
            return false;
        }
    }
}
