package main

import (
	"log"
	"runtime"

	"github.com/tochemey/goakt/v4/actor"
)

// most caps the actor count. A million actors would exceed a run's time and memory limits.
const most = 20_000

// spawnIdle spawns idle actors from several goroutines and measures their memory.
func (b *bench) spawnIdle() figures {
	// Exclude one-time initialization from the cost per actor.
	first, _ := b.counters(1000, workers, 1)
	before := memory()
	count := min(b.actors, most)
	shares, took := b.counters(count, workers, 1)
	references := 8 * count
	bytes := memory() - before - references
	runtime.KeepAlive(first)
	runtime.KeepAlive(shares)
	return figures{PerSecond: perSecond(count, took), BytesPerActor: float64(bytes) / float64(count)}
}

// stopIdle stops idle actors from two goroutines and waits until all have stopped.
func (b *bench) stopIdle() figures {
	count := min(b.actors, most)
	shares, _ := b.counters(count, workers, 1)
	return figures{PerSecond: perSecond(count, await(count, func() {
		for _, own := range shares {
			task(func() { stop(own) })
		}
	}))}
}

func stop(actors []*actor.PID) {
	for _, pid := range actors {
		if err := pid.Shutdown(background); err != nil {
			log.Fatalf("an actor does not stop: %v", err)
		}
	}
}

// memory returns heap and stack usage after a garbage collection.
func memory() int {
	runtime.GC()
	var now runtime.MemStats
	runtime.ReadMemStats(&now)
	return int(now.HeapAlloc + now.StackInuse)
}
