package main

import (
	"log"
	"time"

	"github.com/tochemey/goakt/v4/actor"
)

// branches is the number of children per inner actor.
const branches = 10

// grow starts a tree actor's work. GoAkt's own start message is too early: an actor that stopped
// then would do so before it was registered, and would never be unregistered.
type grow struct{}

// number is the sum of the leaves below an actor of the tree.
type number int

// tree is an inner actor or a leaf. It sends the sum of its leaves to its parent and stops.
type tree struct {
	bench         *bench
	first, leaves int
	up            func(number)
	sum           number
	missing       int
}

func (t *tree) PreStart(*actor.Context) error { return nil }

func (t *tree) Receive(ctx *actor.ReceiveContext) {
	switch message := ctx.Message().(type) {
	case grow:
		if t.leaves == 1 {
			t.end(ctx, number(t.first))
			return
		}
		t.missing = branches
		self := ctx.Self()
		task(func() { t.branch(self) })
	case number:
		t.sum += message
		if t.missing--; t.missing == 0 {
			t.end(ctx, t.sum)
		}
	case *actor.PostStart:
	default:
		ctx.Unhandled()
	}
}

func (t *tree) PostStop(*actor.Context) error { return nil }

func (t *tree) end(ctx *actor.ReceiveContext, sum number) {
	t.up(sum)
	ctx.Shutdown()
}

// branching is a semaphore that limits concurrent spawns. Thousands at once would exceed GoAkt's
// start timeout.
var branching = make(chan struct{}, workers)

// branch spawns the children. It must not run in a handler: spawning blocks until a worker has run
// the new actor, so two handlers that spawn would deadlock.
func (t *tree) branch(self *actor.PID) {
	branching <- struct{}{}
	defer func() { <-branching }()
	up := func(sum number) { t.bench.send(self, sum) }
	each := t.leaves / branches
	for i := range branches {
		t.bench.grow(&tree{bench: t.bench, first: t.first + i*each, leaves: each, up: up})
	}
}

func (b *bench) grow(t *tree) {
	b.send(b.spawn(t), grow{})
}

// skynet builds a tree with ten children per actor and sums the leaf values.
func (b *bench) skynet() figures {
	leaves := 1
	for leaves*branches <= min(b.actors, most) {
		leaves *= branches
	}
	b.sumOfLeaves(min(leaves, 1000))
	return figures{PerSecond: perSecond(leaves, b.sumOfLeaves(leaves))}
}

func (b *bench) sumOfLeaves(leaves int) time.Duration {
	var total number
	took := await(1, func() {
		up := func(sum number) {
			total = sum
			reached()
		}
		b.grow(&tree{bench: b, leaves: leaves, up: up})
	})
	if int(total) != leaves*(leaves-1)/2 {
		log.Fatal("leaves got lost")
	}
	return took
}
