package main

import (
	"log"
	"sync/atomic"
	"time"
)

// limit detects lost messages. It is longer than any workload and shorter than the runner's
// timeout.
const limit = 100 * time.Second

var (
	// missing counts outstanding goals, which lets workloads verify that the work completed.
	missing atomic.Int64
	// all is signaled when no goals remain. Polling would take CPU time from the actors.
	all = make(chan struct{}, 1)
)

// reached records one completed goal.
func reached() {
	switch left := missing.Add(-1); {
	case left == 0:
		all <- struct{}{}
	case left < 0:
		log.Fatal("more was done than asked for")
	}
}

// await runs work, waits for the given number of goals, and returns the elapsed time.
func await(goals int, work func()) time.Duration {
	missing.Store(int64(goals))
	start := time.Now()
	work()
	select {
	case <-all:
	case <-time.After(limit):
		log.Fatalf("%d of %d goals are not reached after %v", missing.Load(), goals, limit)
	}
	return time.Since(start)
}
