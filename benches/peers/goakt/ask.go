package main

import (
	"log"
	"time"

	"github.com/tochemey/goakt/v4/actor"
)

const (
	// answer is the expected reply.
	answer = 7
	// timed is the number of latency samples.
	timed = 200_000
)

// asking sends asks, either from an actor or from outside the system.
type asking func(from *actor.PID)

// inside is an actor that runs functions in its handler.
type inside struct{}

func (inside) PreStart(*actor.Context) error { return nil }

func (inside) Receive(ctx *actor.ReceiveContext) {
	switch work := ctx.Message().(type) {
	case asking:
		work(ctx.Self())
	case *actor.PostStart:
	default:
		ctx.Unhandled()
	}
}

func (inside) PostStop(*actor.Context) error { return nil }

func (b *bench) fromTask(work asking) {
	task(func() { work(b.outside) })
}

func (b *bench) fromActor(work asking) {
	b.send(b.spawn(inside{}), work)
}

func (b *bench) answerer() *actor.PID {
	asked := b.spawn(newCounter(1))
	await(1, func() { b.send(asked, hit(answer)) })
	return asked
}

// askInTurn sends sequential asks.
func askInTurn(from, asked *actor.PID, asks int) {
	for range asks {
		if got := askSum(from, asked); got != answer {
			log.Fatalf("an ask is answered with %d", got)
		}
	}
}

// ask measures the throughput of sequential asks, then their latency.
func (b *bench) ask(start func(asking)) figures {
	asked := b.answerer()
	rate := fill(b.time, 1, func(asks int) time.Duration {
		return await(1, func() {
			start(func(from *actor.PID) {
				askInTurn(from, asked, asks)
				reached()
			})
		})
	})
	times := make([]time.Duration, max(1, min(timed, int(rate*b.time.Seconds()))))
	await(1, func() {
		start(func(from *actor.PID) {
			for i := range times {
				start := time.Now()
				askInTurn(from, asked, 1)
				times[i] = time.Since(start)
			}
			reached()
		})
	})
	p50, p99 := percentiles(times)
	return figures{PerSecond: rate, P50: p50, P99: p99}
}

// askAtOnce sends sequential asks to one actor from each of several goroutines.
func (b *bench) askAtOnce(askers int) figures {
	asked := b.answerer()
	return figures{PerSecond: fill(b.time, askers, func(asks int) time.Duration {
		return await(askers, func() {
			for range askers {
				task(func() {
					askInTurn(b.outside, asked, asks/askers)
					reached()
				})
			}
		})
	})}
}
