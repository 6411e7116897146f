package main

import (
	"context"
	"log"
	"runtime"
	"runtime/debug"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/tochemey/goakt/v4/actor"
)

const (
	// workers is GOMAXPROCS, which also sets GoAkt's worker count. Every framework gets the same.
	workers = 2
	// budget is the maximum number of messages per turn.
	budget = 64
	// garbage is the garbage collection target percentage (GOGC).
	garbage = 400
)

// background is the context of all messages. GoAkt would wrap a cancelable context for each
// message.
var background = context.Background()

// bench is an actor system under measurement.
type bench struct {
	// time is the target duration of a run.
	time time.Duration
	// actors is the actor count for workloads that do not fix it.
	actors int
	system actor.ActorSystem
	// outside is the sender of messages that do not come from an actor.
	outside *actor.PID
	names   atomic.Int64
}

func newBench(time time.Duration, actors int) *bench {
	runtime.GOMAXPROCS(workers)
	debug.SetGCPercent(garbage)
	system, err := actor.NewActorSystem("peers", actor.WithLoggingDisabled(), actor.WithThroughputBudget(budget))
	if err == nil {
		err = system.Start(background)
	}
	if err != nil {
		log.Fatalf("GoAkt does not start: %v", err)
	}
	return &bench{time: time, actors: actors, system: system, outside: system.NoSender()}
}

// spawn starts an actor. GoAkt returns only after the actor has replied to a first message.
func (b *bench) spawn(behaviour actor.Actor) *actor.PID {
	// GoAkt requires a unique name for every actor.
	name := strconv.FormatInt(b.names.Add(1), 36)
	pid, err := b.system.Spawn(background, name, behaviour, actor.WithLongLived())
	if err != nil {
		log.Fatalf("an actor does not start: %v", err)
	}
	return pid
}

// send tells an actor from outside the system. It avoids [actor.Tell], which costs more per message
// than the method.
func (b *bench) send(to *actor.PID, message any) {
	if err := b.outside.Tell(background, to, message); err != nil {
		log.Fatalf("a message is not sent: %v", err)
	}
}

// task runs work in a goroutine, which shares its threads with the actors.
func task(work func()) {
	go work()
}

// thread runs work on a dedicated OS thread.
func thread(work func()) {
	go func() {
		// Never unlocked: the thread ends with the goroutine.
		runtime.LockOSThread()
		work()
	}()
}
