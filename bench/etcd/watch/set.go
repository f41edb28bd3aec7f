package main

import (
	"bytes"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"coordd/integration/cluster"
)

const (
	setKeys   = 100_000
	setWindow = 600 * time.Millisecond
	setWarmUp = 100 * time.Millisecond
)

// A setVariant is a cluster whose SET throughput is measured.
type setVariant struct {
	watchers int
	rates    map[int][]rate // of each round, by pipeline depth
}

// set compares SET throughput with and without idle watchers. The clusters take short turns in
// alternating order, so that a machine whose speed drifts affects both alike.
func (b *benchmark) set() {
	plain, watched, depths := &setVariant{}, &setVariant{watchers: b.scaled(10_000)}, []int{1, 16}
	if !b.isolated("set", func(t cluster.T) { measureSet(t, b.coordd, []*setVariant{plain, watched}, depths, b.rounds) }) {
		row("SET", "failed", "")
		return
	}
	for _, depth := range depths {
		row(fmt.Sprintf("SET, pipeline %d, %d idle watchers", depth, watched.watchers),
			median(watched.rates[depth]).String(), "no watchers: "+median(plain.rates[depth]).String())
	}
}

func median(rates []rate) rate {
	sorted := slices.Sorted(slices.Values(rates))
	return (sorted[(len(sorted)-1)/2] + sorted[len(sorted)/2]) / 2
}

func measureSet(t cluster.T, binary string, variants []*setVariant, depths []int, rounds int) {
	leaders, watchers := make([]*cluster.Node, len(variants)), make([][]*cluster.Client, len(variants))
	for i, v := range variants {
		c := startCoordd(t, binary)
		leaders[i], watchers[i], v.rates = c.Leader(t), startIdleWatchers(t, c.Cluster, v.watchers), map[int][]rate{}
	}
	for _, depth := range depths {
		for round := range rounds {
			for turn := range variants {
				i := (round + turn) % len(variants)
				variants[i].rates[depth] = append(variants[i].rates[depth], setRate(t, leaders[i].Addr, depth))
			}
		}
	}
	for i := range variants {
		wakeIdleWatchers(t, leaders[i], watchers[i])
	}
}

// setRate uses bare connections, since a client library's CPU time would hide a small
// difference between the servers.
func setRate(t cluster.T, addr string, depth int) rate {
	var (
		replies atomic.Int64
		done    atomic.Bool
	)
	want, payload := bytes.Repeat([]byte("+OK\r\n"), depth), value(0)
	wait := background(t, "SET", func() error {
		return parallel(connections, func(int) error {
			conn, err := net.Dial("tcp", addr)
			if err != nil {
				return err
			}
			defer conn.Close()
			for request, got := []byte(nil), make([]byte, len(want)); !done.Load(); replies.Add(int64(depth)) {
				request = request[:0]
				for range depth {
					request = fmt.Appendf(request, "*3\r\n$3\r\nSET\r\n$10\r\nkey:%06d\r\n$%d\r\n%s\r\n", rand.IntN(setKeys), valueBytes, payload)
				}
				if _, err := conn.Write(request); err != nil {
					return err
				}
				if _, err := io.ReadFull(conn, got); err != nil || !bytes.Equal(got, want) {
					return fmt.Errorf("the reply starts with %q, error %v", got, err)
				}
			}
			return nil
		})
	})
	time.Sleep(setWarmUp)
	first, began := replies.Load(), time.Now()
	time.Sleep(setWindow)
	r := rate(float64(replies.Load()-first) / time.Since(began).Seconds())
	done.Store(true)
	wait(requestTimeout)
	return r
}

func idleKey(i int) string { return "idle:" + strconv.Itoa(i) + ":" }

// startIdleWatchers leaves n connections blocked in CHANGES, each on its own key or prefix.
func startIdleWatchers(t cluster.T, c *cluster.Cluster, n int) []*cluster.Client {
	watchers := make([]*cluster.Client, n)
	for i := range watchers {
		watchers[i] = c.Nodes[i%nodes].Dial(t)
	}
	check(t, "starting idle watchers", parallel(connections, func(first int) error {
		for i := first; i < n; i += connections {
			mode := []string{"KEY", "PREFIX"}[i%2]
			reply, err := watchers[i].Do("CHANGES", mode, idleKey(i), "FROM", "$")
			if err != nil || len(reply.Elems) != 2 {
				return fmt.Errorf("CHANGES replied %q, error %v", reply.Str, err)
			}
			if err := watchers[i].Send("CHANGES", mode, idleKey(i), "FROM", reply.Elems[0].Str, "BLOCK", "0"); err != nil {
				return err
			}
		}
		return nil
	}))
	return watchers
}

// wakeIdleWatchers verifies that the watchers were waiting all along.
func wakeIdleWatchers(t cluster.T, node *cluster.Node, watchers []*cluster.Client) {
	if len(watchers) == 0 {
		return
	}
	args := []string{"MSET"}
	for i := range watchers {
		args = append(args, idleKey(i), "wake")
	}
	node.Do(t, args...)
	for i, w := range watchers {
		if reply, err := w.Receive(); err != nil || len(reply.Elems) != 2 || len(reply.Elems[1].Elems) != 1 {
			t.Fatalf("idle watcher %d did not receive its event: %+v, error %v", i, reply, err)
		}
	}
}
