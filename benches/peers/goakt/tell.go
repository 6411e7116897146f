package main

import (
	"log"
	"time"
)

// tell sends numbers to one actor from each sender, and checks the sum.
func (b *bench) tell(senders int, start func(work func())) figures {
	return figures{PerSecond: fill(b.time, senders, func(messages int) time.Duration {
		to := b.spawn(newCounter(messages))
		each := messages / senders
		took := await(1, func() {
			for range senders {
				start(func() { b.hits(to, each) })
			}
		})
		if askSum(b.outside, to) != uint64(senders)*sumOfHits(each) {
			log.Fatal("numbers got lost")
		}
		return took
	})}
}

// spread has each sender cycle through its share of the actors, sending row messages to each.
func (b *bench) spread(actors, senders, row int) figures {
	const every = 10
	shares, _ := b.counters(actors, senders, every)
	return figures{PerSecond: fill(b.time, actors*every, func(messages int) time.Duration {
		rounds := messages / actors / row
		return await(messages/every, func() {
			for _, own := range shares {
				task(func() {
					for range rounds {
						for _, to := range own {
							b.hits(to, row)
						}
					}
				})
			}
		})
	})}
}
