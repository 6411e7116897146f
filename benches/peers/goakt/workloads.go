package main

// workloads lists the workloads by their names in the Rust benchmarks.
var workloads = []struct {
	name string
	run  func(*bench) figures
}{
	{"tell-thread", func(b *bench) figures { return b.tell(1, thread) }},
	{"tell-task", func(b *bench) figures { return b.tell(1, task) }},
	{"tell-8-threads", func(b *bench) figures { return b.tell(8, thread) }},
	{"tell-8-tasks", func(b *bench) figures { return b.tell(8, task) }},
	{"ping-pong-1", func(b *bench) figures { return b.circles(1, 2, 1) }},
	{"ping-pong-8", func(b *bench) figures { return b.circles(8, 2, 1) }},
	{"ping-pong-1000", func(b *bench) figures { return b.circles(1000, 2, 1) }},
	{"many", func(b *bench) figures { return b.spread(b.actors, workers, 10) }},
	{"ask", func(b *bench) figures { return b.ask(b.fromTask) }},
	{"ask-actors", func(b *bench) figures { return b.ask(b.fromActor) }},
	{"ask-64", func(b *bench) figures { return b.askAtOnce(64) }},
	{"fan-out", func(b *bench) figures { return b.spread(10_000, 1, 1) }},
	{"ring-1", func(b *bench) figures { return b.circles(1, 1000, 1) }},
	{"ring-100", func(b *bench) figures { return b.circles(1, 1000, 100) }},
	{"skynet", (*bench).skynet},
	{"spawn", (*bench).spawnIdle},
	{"stop", (*bench).stopIdle},
}
