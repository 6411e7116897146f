package peers;

import java.lang.management.ManagementFactory;
import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.stream.Stream;
import org.apache.pekko.actor.typed.ActorRef;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.actor.typed.Behavior;
import org.apache.pekko.actor.typed.javadsl.ActorContext;
import peers.Actors.Asks;
import peers.Actors.Counter;
import peers.Actors.Hit;
import peers.Actors.Link;
import peers.Actors.ToCounter;
import peers.Actors.ToNode;
import peers.Actors.Token;
import peers.Actors.Work;
import peers.Main.Figures;

/** The benchmark workloads. */
final class Workloads {
    interface Workload {
        Figures run(Workloads workloads);
    }

    /** Matches the dispatcher's thread count. */
    private static final int WORKERS = 2;
    /** The number of latency samples. */
    private static final int TIMED = 200_000;

    static final Map<String, Workload> ALL = new LinkedHashMap<>();

    static {
        ALL.put("tell-thread", on -> on.tell(1, work -> new Thread(work).start()));
        ALL.put("tell-task", on -> on.tell(1, work -> on.workers.get(0).tell(context -> work.run())));
        ALL.put("tell-8-threads", on -> on.tell(8, work -> new Thread(work).start()));
        ALL.put("ping-pong-1", on -> on.circles(1, 2, 1));
        ALL.put("ping-pong-8", on -> on.circles(8, 2, 1));
        ALL.put("ping-pong-1000", on -> on.circles(1000, 2, 1));
        ALL.put("many", on -> on.spread(on.actors, WORKERS, 10));
        ALL.put("ask", on -> on.askInSequence(on::askFromOutside));
        ALL.put("ask-actors", on -> on.askInSequence(on::askFromActor));
        ALL.put("ask-64", on -> on.askAtOnce(64));
        ALL.put("fan-out", on -> on.spread(10_000, 1, 1));
        ALL.put("ring-1", on -> on.circles(1, 1000, 1));
        ALL.put("ring-100", on -> on.circles(1, 1000, 100));
        ALL.put("skynet", Workloads::skynet);
        ALL.put("spawn", on -> on.spawnAndStop(true));
        ALL.put("stop", on -> on.spawnAndStop(false));
    }

    private final long time;
    private final long actors;
    private final ActorSystem<Work> system = ActorSystem.create(Actors.worker(), "peers");
    /** Actors that spawn, stop and send to others from inside the system. */
    private final List<ActorRef<Work>> workers;
    /** Idle actors by worker. Each worker accesses only its own entry. */
    private final List<List<ActorRef<ToCounter>>> idle = new ArrayList<>(Collections.nCopies(WORKERS, List.of()));

    Workloads(long time, long actors) {
        this.time = time;
        this.actors = actors;
        workers = Stream.generate(() -> spawn(Actors.worker())).limit(WORKERS).toList();
    }

    /** Runs a function in an actor and waits for the result. */
    private static <T> T inside(ActorRef<Work> worker, Function<ActorContext<Work>, T> work) {
        CompletableFuture<T> result = new CompletableFuture<>();
        worker.tell(context -> {
            try {
                result.complete(work.apply(context));
            } catch (RuntimeException failure) {
                result.completeExceptionally(failure);
            }
        });
        return result.join();
    }

    private <T> ActorRef<T> spawn(Behavior<T> behavior) {
        return inside(system, context -> context.spawnAnonymous(behavior));
    }

    /** Returns one worker's share of an even split. */
    private static long share(long all, int worker, int workers) {
        return (all + worker) / workers;
    }

    private static void hit(ActorRef<ToCounter> counter, long times) {
        for (long value = 0; value < times; value++) {
            counter.tell(new Hit(value));
        }
    }

    /** Sends numbers to one actor from each sender, and checks the sum. */
    private Figures tell(long senders, Consumer<Runnable> start) {
        return Figures.rate(Main.fill(time, senders, messages -> {
            ActorRef<ToCounter> counter = spawn(Counter.every(messages));
            long each = messages / senders;
            long took = Count.DONE.time(1, () -> {
                for (long sender = 0; sender < senders; sender++) {
                    start.accept(() -> hit(counter, each));
                }
            });
            AtomicLong sum = new AtomicLong();
            Count.DONE.time(1, () -> Actors.ask(counter, system, answer -> {
                sum.set(answer);
                Count.DONE.add();
            }));
            if (sum.get() != senders * (each * (each - 1) / 2)) {
                throw new IllegalStateException("numbers got lost");
            }
            return took;
        }));
    }

    /** Counts token hops around rings of actors. A ring of two is ping-pong. */
    private Figures circles(int circles, int size, int tokens) {
        List<List<ActorRef<ToNode>>> starts = new ArrayList<>();
        for (int worker = 0; worker < WORKERS; worker++) {
            long own = share(circles, worker, WORKERS);
            starts.add(inside(workers.get(worker), context -> {
                List<ActorRef<ToNode>> all = new ArrayList<>();
                for (long circle = 0; circle < own; circle++) {
                    all.addAll(circle(context, size, tokens));
                }
                return all;
            }));
        }
        long all = (long) circles * tokens;
        return Figures.rate(Main.fill(time, all, hops -> Count.DONE.time(all, () -> {
            for (int worker = 0; worker < WORKERS; worker++) {
                List<ActorRef<ToNode>> own = starts.get(worker);
                workers.get(worker).tell(context -> own.forEach(node -> node.tell(new Token(hops / all - 1))));
            }
        })));
    }

    /** Builds a ring and returns an evenly spaced starting actor for each token. */
    private static List<ActorRef<ToNode>> circle(ActorContext<Work> context, int size, int tokens) {
        List<ActorRef<ToNode>> nodes = new ArrayList<>();
        for (int node = 0; node < size; node++) {
            nodes.add(context.spawnAnonymous(Actors.node()));
        }
        List<ActorRef<ToNode>> starts = new ArrayList<>();
        for (int node = 0; node < size; node++) {
            nodes.get(node).tell(new Link(nodes.get((node + 1) % size)));
            if (node % (size / tokens) == 0) {
                starts.add(nodes.get(node));
            }
        }
        return starts;
    }

    /** Each sender cycles through its share of the actors, sending a burst to each. */
    private Figures spread(long all, int senders, long row) {
        long report = 10;
        List<List<ActorRef<ToCounter>>> shares = new ArrayList<>();
        for (int sender = 0; sender < senders; sender++) {
            long own = share(all, sender, senders);
            shares.add(inside(workers.get(sender), context -> counters(context, own, report)));
        }
        return Figures.rate(Main.fill(time, all * report, messages -> Count.DONE.time(messages / report, () -> {
            long rounds = messages / all / row;
            for (int sender = 0; sender < senders; sender++) {
                List<ActorRef<ToCounter>> own = shares.get(sender);
                workers.get(sender).tell(context -> {
                    for (long round = 0; round < rounds; round++) {
                        own.forEach(counter -> hit(counter, row));
                    }
                });
            }
        })));
    }

    private static List<ActorRef<ToCounter>> counters(ActorContext<Work> context, long count, long every) {
        List<ActorRef<ToCounter>> counters = new ArrayList<>((int) count);
        for (long counter = 0; counter < count; counter++) {
            counters.add(context.spawnAnonymous(Counter.every(every)));
        }
        return counters;
    }

    /** Each reply triggers the next ask, so no thread blocks. */
    private void askFromOutside(ActorRef<ToCounter> asked, Asks asks) {
        asks.start();
        Actors.ask(asked, system, answer -> {
            if (asks.another(answer)) {
                askFromOutside(asked, asks);
            }
        });
    }

    private void askFromActor(ActorRef<ToCounter> asked, Asks asks) {
        spawn(Actors.asker(asked, asks));
    }

    private ActorRef<ToCounter> answerer() {
        ActorRef<ToCounter> asked = spawn(Counter.every(1));
        Count.DONE.time(1, () -> asked.tell(new Hit(Asks.ANSWER)));
        return asked;
    }

    /** Measures the throughput of sequential asks, then their latency. */
    private Figures askInSequence(BiConsumer<ActorRef<ToCounter>, Asks> asker) {
        ActorRef<ToCounter> asked = answerer();
        double rate = Main.fill(time, 1, asks -> Count.DONE.time(1, () -> asker.accept(asked, new Asks(asks, 0))));
        int few = (int) Math.max(1, Math.min(TIMED, rate * time / 1e9));
        Asks timed = new Asks(few, few);
        Count.DONE.time(1, () -> asker.accept(asked, timed));
        return Figures.rate(rate).latencies(timed.times());
    }

    /** Sends sequential asks to one actor from each of several callers. */
    private Figures askAtOnce(long askers) {
        ActorRef<ToCounter> asked = answerer();
        return Figures.rate(Main.fill(time, askers, asks -> Count.DONE.time(askers, () -> {
            for (long asker = 0; asker < askers; asker++) {
                askFromOutside(asked, new Asks(asks / askers, 0));
            }
        })));
    }

    /** Builds a tree with ten children per actor and sums the leaf values. Counts leaves. */
    private Figures skynet() {
        long leaves = 1;
        while (leaves * 10 <= actors) {
            leaves *= 10;
        }
        long few = Math.min(leaves, 1000);
        Main.warmUp(() -> tree(few));
        return Figures.rate(Main.perSecond(leaves, tree(leaves)));
    }

    private long tree(long leaves) {
        AtomicLong total = new AtomicLong();
        long took = Count.DONE.time(1, () -> spawn(Actors.tree(0, leaves, sum -> {
            total.set(sum);
            Count.DONE.add();
        })));
        if (total.get() != leaves * (leaves - 1) / 2) {
            throw new IllegalStateException("leaves got lost");
        }
        return took;
    }

    /** Spawns idle actors from two workers, then stops them, waiting for each phase to complete. */
    private Figures spawnAndStop(boolean spawn) {
        Main.warmUp(() -> {
            start(10_000);
            stop(10_000);
        });
        long before = heap();
        double started = Main.perSecond(actors, start(actors));
        double bytes = (double) (heap() - before) / actors;
        double stopped = Main.perSecond(actors, stop(actors));
        return spawn ? new Figures(started, Double.NaN, Double.NaN, bytes) : Figures.rate(stopped);
    }

    private long start(long count) {
        return Count.STARTED.time(count, () -> {
            for (int worker = 0; worker < WORKERS; worker++) {
                int own = worker;
                long share = share(count, worker, WORKERS);
                workers.get(worker).tell(context -> idle.set(own, counters(context, share, 1)));
            }
        });
    }

    private long stop(long count) {
        return Count.ENDED.time(count, () -> {
            for (int worker = 0; worker < WORKERS; worker++) {
                int own = worker;
                workers.get(worker).tell(context -> idle.set(own, List.of()).forEach(context::stop));
            }
        });
    }

    /** Returns heap usage in bytes after a garbage collection. */
    private static long heap() {
        System.gc();
        return ManagementFactory.getMemoryMXBean().getHeapMemoryUsage().getUsed();
    }
}
