// Command remote is the GoAkt column of the bench `remote`, over TCP without TLS.
package main

import (
	"context"
	"fmt"
	"io"
	"log"
	"net"
	"os"
	"runtime"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tochemey/goakt/v4/actor"
	"github.com/tochemey/goakt/v4/remote"
	"google.golang.org/protobuf/types/known/wrapperspb"
)

const duration = 500 * time.Millisecond

var background = context.Background()

type sink struct{ count uint64 }

func (*sink) PreStart(*actor.Context) error { return nil }
func (*sink) PostStop(*actor.Context) error { return nil }

func (s *sink) Receive(ctx *actor.ReceiveContext) {
	switch ctx.Message().(type) {
	case *wrapperspb.BytesValue:
		s.count++
	case *wrapperspb.BoolValue:
		ctx.Response(wrapperspb.UInt64(s.count))
	}
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

type caller struct{ from, to *actor.PID }

func (c caller) ask() uint64 {
	return must(c.from.Ask(background, c.to, wrapperspb.Bool(true), time.Minute)).(*wrapperspb.UInt64Value).Value
}

func (c caller) tells(size uint64) float64 {
	before, began, sent := c.ask(), time.Now(), uint64(0)
	for time.Since(began) < duration {
		for range min(max(sent, 64), 16<<20/size) {
			check(c.from.Tell(background, c.to, wrapperspb.Bytes(make([]byte, size))))
			sent++
		}
		// An ask can overtake tells.
		for c.ask() != before+sent {
			if time.Since(began) > 20*time.Second {
				log.Fatal("not all messages arrived")
			}
		}
	}
	return float64(sent) / time.Since(began).Seconds()
}

func (c caller) asks(tasks int) float64 {
	var group sync.WaitGroup
	var count atomic.Uint64
	began := time.Now()
	for range tasks {
		group.Go(func() {
			for time.Since(began) < duration {
				c.ask()
				count.Add(1)
			}
		})
	}
	group.Wait()
	return float64(count.Load()) / time.Since(began).Seconds()
}

func main() {
	runtime.GOMAXPROCS(2)
	listener := must(net.Listen("tcp", "127.0.0.1:0"))
	port := listener.Addr().(*net.TCPAddr).Port
	check(listener.Close())
	config := remote.NewConfig("127.0.0.1", port, remote.WithCompression(remote.NoCompression))
	system := must(actor.NewActorSystem("bench", actor.WithLoggingDisabled(), actor.WithRemote(config)))
	check(system.Start(background))
	local := must(system.Spawn(background, "sink", &sink{}, actor.WithLongLived()))
	if len(os.Args) < 4 {
		fmt.Println(port)
		must(io.Copy(io.Discard, os.Stdin))
		return
	}
	c := caller{local, must(local.RemoteLookup(background, "127.0.0.1", must(strconv.Atoi(os.Args[3])), "sink"))}
	c.tells(1024)
	for _, rate := range []float64{c.tells(64), c.tells(1024), c.tells(65536), c.asks(1), c.asks(64)} {
		fmt.Println(rate)
	}
}
