// Command once measures what ONCE costs: the rate of INCR with and without it on three nodes,
// beside Redis with and without a deduplicating script, and the nodes' memory under such writes.
package main

import (
	"flag"
	"fmt"
	"os"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"coordd/integration/cluster"
)

const clients = 50

// dedupScript is the usual recipe on Redis: a key for each request, kept for five minutes.
const dedupScript = `local r = redis.call('GET', KEYS[2])
if not r then r = redis.call('INCR', KEYS[1]) redis.call('SET', KEYS[2], r, 'EX', 300) end
return r`

// A request appends the command with number seq of a session that has acknowledged up to acked.
type request func(out []byte, session string, seq, acked int) []byte

func plain(out []byte, _ string, _, _ int) []byte {
	return cluster.AppendCommand(out, "INCR", "counter")
}

func withOnce(out []byte, session string, seq, acked int) []byte {
	return cluster.AppendCommand(out, "ONCE", session, strconv.Itoa(seq), strconv.Itoa(acked), "INCR", "counter")
}

func main() {
	binary := flag.String("coordd", "./coordd", "`path` of the server")
	rounds := flag.Int("rounds", 7, "rounds of each rate; the median is shown")
	length := flag.Duration("round", 2*time.Second, "length of a round")
	soak := flag.Duration("soak", 10*time.Minute, "length of the memory run")
	flag.Parse()
	p := cluster.NewProgram("once")
	p.Run(func() {
		c := cluster.Start(p, cluster.Options{Binary: *binary})
		rates(p, c.Leader(p).Addr, *rounds, *length)
		memory(p, c, *soak)
	})
	for _, failure := range p.Errors() {
		fmt.Fprintln(os.Stderr, failure)
	}
	if p.Failed() {
		os.Exit(1)
	}
}

func rates(t cluster.T, coordd string, rounds int, length time.Duration) {
	redis, _ := cluster.SpawnRedis(t, "--appendonly", "yes", "--appendfsync", "always")
	digest, err := cluster.Do(redis, "SCRIPT", "LOAD", dedupScript)
	if err != nil {
		t.Fatal(err)
	}
	scripted := func(out []byte, session string, seq, _ int) []byte {
		return cluster.AppendCommand(out, "EVALSHA", digest.Str, "2", "counter", session+":"+strconv.Itoa(seq))
	}
	fmt.Println("| server | pipeline | INCR per second | exactly once | ratio | lowest and highest ratio |\n| --- | ---: | ---: | ---: | ---: | ---: |")
	for _, server := range []struct {
		name, addr string
		once       request
	}{{"coordd, ONCE", coordd, withOnce}, {"Redis, script", redis, scripted}} {
		for _, pipeline := range []int{1, 16} {
			var without, with, ratios []float64
			for range rounds {
				a, b := load(t, server.addr, plain, pipeline, length), load(t, server.addr, server.once, pipeline, length)
				without, with, ratios = append(without, a), append(with, b), append(ratios, b/a)
			}
			fmt.Printf("| %s | %d | %.0f | %.0f | %.2f | %.2f, %.2f |\n", server.name, pipeline,
				median(without), median(with), median(ratios), slices.Min(ratios), slices.Max(ratios))
		}
	}
}

func median(values []float64) float64 { return slices.Sorted(slices.Values(values))[len(values)/2] }

// memory prints the largest resident size of any node in each tenth of a run.
func memory(t cluster.T, c *cluster.Cluster, length time.Duration) {
	const parts = 10
	var peak atomic.Int64
	done := make(chan struct{})
	defer close(done)
	go func() {
		for tick := time.Tick(100 * time.Millisecond); ; {
			for _, n := range c.Nodes {
				if size, err := cluster.ResidentBytes(n.PID()); err == nil && size > peak.Load() {
					peak.Store(size)
				}
			}
			select {
			case <-done:
				return
			case <-tick:
			}
		}
	}()
	fmt.Println("\n| after | writes, millions | largest node, MB |\n| ---: | ---: | ---: |")
	writes, addr := 0.0, c.Leader(t).Addr
	for part := 1; part <= parts && length > 0; part++ {
		writes += load(t, addr, withOnce, 16, length/parts) * (length / parts).Seconds()
		fmt.Printf("| %v | %.1f | %d |\n", length/parts*time.Duration(part), writes/1e6, peak.Swap(0)>>20)
	}
}

// load returns the rate of closed-loop clients, each with a new session.
func load(t cluster.T, addr string, build request, pipeline int, length time.Duration) float64 {
	var total atomic.Int64
	var running sync.WaitGroup
	began := time.Now()
	for i := range clients {
		running.Go(func() {
			done, err := drive(addr, fmt.Sprintf("%016x%08x", began.UnixNano(), i), build, pipeline, began.Add(length))
			if total.Add(int64(done)); err != nil {
				t.Errorf("%s: %v", addr, err)
			}
		})
	}
	running.Wait()
	return float64(total.Load()) / time.Since(began).Seconds()
}

func drive(addr, session string, build request, pipeline int, until time.Time) (done int, err error) {
	conn, err := cluster.Dial(addr)
	if err != nil {
		return 0, err
	}
	defer conn.Close()
	for out := []byte{}; time.Now().Before(until); done += pipeline {
		out = out[:0]
		for i := range pipeline {
			out = build(out, session, done+i+1, done)
		}
		if err := conn.Write(out); err != nil {
			return done, err
		}
		for range pipeline {
			if reply, err := conn.Receive(); err != nil || reply.IsError() {
				return done, fmt.Errorf("reply %q, error %w", reply.Str, err)
			}
		}
	}
	return done, nil
}
