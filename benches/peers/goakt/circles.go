package main

import (
	"time"

	"github.com/tochemey/goakt/v4/actor"
)

// link sets an actor's successor in the ring.
type link struct{ next *actor.PID }

// token is forwarded until no hops remain. Its holder mutates it to avoid an allocation per hop.
type token struct{ hops int }

// node is an actor in a ring.
type node struct{ next *actor.PID }

func (n *node) PreStart(*actor.Context) error { return nil }

func (n *node) Receive(ctx *actor.ReceiveContext) {
	switch message := ctx.Message().(type) {
	case *token:
		if message.hops == 0 {
			reached()
			return
		}
		message.hops--
		ctx.Tell(n.next, message)
	case link:
		n.next = message.next
	case *actor.PostStart:
	default:
		ctx.Unhandled()
	}
}

func (n *node) PostStop(*actor.Context) error { return nil }

// circles counts token hops around rings of actors. A ring of two is ping-pong.
func (b *bench) circles(circles, size, tokens int) figures {
	var starts []*actor.PID
	for range circles {
		starts = append(starts, b.circle(size, tokens)...)
	}
	return figures{PerSecond: fill(b.time, len(starts), func(hops int) time.Duration {
		each := hops / len(starts)
		return await(len(starts), func() {
			for _, one := range starts {
				b.send(one, &token{hops: each - 1})
			}
		})
	})}
}

// circle builds a ring and returns an evenly spaced starting actor for each token.
func (b *bench) circle(size, tokens int) (starts []*actor.PID) {
	nodes := make([]*actor.PID, size)
	for i := range nodes {
		nodes[i] = b.spawn(new(node))
	}
	for i, one := range nodes {
		b.send(one, link{next: nodes[(i+1)%size]})
		if i%(size/tokens) == 0 {
			starts = append(starts, one)
		}
	}
	return starts
}
