package main

import (
	"log"
	"time"

	"github.com/tochemey/goakt/v4/actor"
)

// hit is a number for a counter.
type hit uint64

// sum asks a counter for the sum of its numbers.
type sum struct{}

// counter is an actor that sums numbers. It reaches a goal after each full batch and when it stops.
type counter struct {
	every, left int
	sum         uint64
}

func newCounter(every int) *counter {
	return &counter{every: every, left: every}
}

func (c *counter) PreStart(*actor.Context) error { return nil }

func (c *counter) Receive(ctx *actor.ReceiveContext) {
	switch message := ctx.Message().(type) {
	case hit:
		c.sum += uint64(message)
		if c.left--; c.left == 0 {
			c.left = c.every
			reached()
		}
	case sum:
		ctx.Response(c.sum)
	case *actor.PostStart:
	default:
		ctx.Unhandled()
	}
}

func (c *counter) PostStop(*actor.Context) error {
	reached()
	return nil
}

// counters spawns count counters from shares goroutines, and returns them with the elapsed time.
func (b *bench) counters(count, shares, every int) ([][]*actor.PID, time.Duration) {
	all := make([][]*actor.PID, shares)
	took := await(shares, func() {
		for i := range all {
			task(func() {
				own := make([]*actor.PID, (count+i)/shares)
				for j := range own {
					own[j] = b.spawn(newCounter(every))
				}
				all[i] = own
				reached()
			})
		}
	})
	return all, took
}

// distinct is the number of distinct values sent. Go boxes values below 256 without allocating.
// GoAkt's own benchmarks also use preallocated messages.
const distinct = 256

// hits sends count numbers to a counter.
func (b *bench) hits(to *actor.PID, count int) {
	for i := range count {
		b.send(to, hit(i%distinct))
	}
}

// sumOfHits returns the expected sum after count hits.
func sumOfHits(count int) uint64 {
	below := func(n int) int { return n * (n - 1) / 2 }
	return uint64(count/distinct*below(distinct) + below(count%distinct))
}

// askSum asks a counter for its sum.
func askSum(from, of *actor.PID) uint64 {
	const patience = 5 * time.Second
	got, err := from.Ask(background, of, sum{}, patience)
	if err != nil {
		log.Fatalf("an ask fails: %v", err)
	}
	return got.(uint64)
}
