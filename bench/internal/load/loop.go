// Package load generates the load of all benchmarks: closed and open loops, redis-benchmark and BullMQ.
package load

import (
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"coordd/bench/internal/runner"
	"coordd/bench/internal/stats"
)

// Sample is one measurement.
type Sample struct {
	Operations int
	PerSecond  float64
	P50, P99   float64      // ms
	Latencies  stats.Series // ms; redis-benchmark does not report them
	Cost       Cost         // set by package system
}

// Cost is the CPU time of one operation, in us. What is unknown is NaN.
type Cost struct {
	Total    float64 // of all nodes
	Asked    float64 // of the node that receives the load
	Others   float64 // of each other node
	PerEntry float64 // operations in an entry of the first group's log
}

// Rate, P50 and P99 select a figure of a sample.
var (
	Rate = func(s Sample) float64 { return s.PerSecond }
	P50  = func(s Sample) float64 { return s.P50 }
	P99  = func(s Sample) float64 { return s.P99 }
)

func summarize(latencies stats.Series, elapsed time.Duration) Sample {
	slices.Sort(latencies)
	return Sample{Operations: len(latencies), PerSecond: float64(len(latencies)) / elapsed.Seconds(),
		P50: latencies.Percentile(50), P99: latencies.Percentile(99), Latencies: latencies}
}

// An Op is a client. It does the operation with a number, which counts over all clients.
type Op func(n int)

// A Limit reports whether the operation with a number is to begin. It serves one loop.
type Limit func(n int) bool

// Count limits a loop to so many operations.
func Count(operations int) Limit { return func(n int) bool { return n < operations } }

// For limits a loop to a time from its first operation.
func For(length time.Duration) Limit {
	began := sync.OnceValue(time.Now)
	return func(int) bool { return time.Since(began()) < length }
}

// While calls f at the first operation, and keeps the loop running until it returns.
func While(b *runner.B, f func()) Limit {
	var done atomic.Bool
	start := sync.OnceFunc(func() {
		b.Go(func() {
			defer done.Store(true)
			f()
		})
	})
	return func(int) bool {
		start()
		return !done.Load()
	}
}

// Closed has each client begin its next operation when it has finished the last.
func Closed(b *runner.B, clients []Op, more Limit) Sample {
	var taken atomic.Int64
	took, began := make([]stats.Series, len(clients)), time.Now()
	b.Parallel(len(clients), func(i int) {
		for n := int(taken.Add(1)) - 1; more(n); n = int(taken.Add(1)) - 1 {
			at := time.Now()
			clients[i](n)
			took[i] = append(took[i], stats.Millis(time.Since(at)))
		}
	})
	elapsed := time.Since(began)
	return summarize(slices.Concat(took...), elapsed)
}

// A TimedOp is an Op that returns its own latency, which may leave out its preparation.
type TimedOp func(n int) time.Duration

// Timed counts all of an operation as its latency.
func Timed(op Op) TimedOp {
	return func(n int) time.Duration {
		began := time.Now()
		op(n)
		return time.Since(began)
	}
}

// Independent is Closed with a random pause before each operation, so that the clients do not fall
// into step and share their batches.
func Independent(b *runner.B, clients []TimedOp, longestPause time.Duration, more Limit) Sample {
	took := make([]stats.Series, len(clients))
	ops := make([]Op, len(clients))
	for i, client := range clients {
		ops[i] = func(n int) {
			time.Sleep(rand.N(longestPause))
			took[i] = append(took[i], stats.Millis(client(n)))
		}
	}
	began := time.Now()
	Closed(b, ops, more)
	return summarize(slices.Concat(took...), time.Since(began))
}

// A Schedule waits until the operation with a number is due, and returns that time.
type Schedule func(n int) time.Time

// Every schedules operations at a fixed interval.
func Every(start time.Time, interval time.Duration) Schedule {
	return func(n int) time.Time {
		due := start.Add(time.Duration(n) * interval)
		time.Sleep(time.Until(due))
		return due
	}
}

// Poisson schedules random arrivals from now on, the same in every run. It sleeps in select(2),
// because time.Sleep is late by up to a millisecond in an idle process.
func Poisson(perSecond float64) Schedule {
	random, due := rand.New(rand.NewPCG(1, 1)), time.Now()
	return func(int) time.Time {
		due = due.Add(time.Duration(random.ExpFloat64() / perSecond * float64(time.Second)))
		for left := time.Until(due); left > 0; left = time.Until(due) {
			wait := unix.NsecToTimeval(int64(left))
			_, _ = unix.Select(0, nil, nil, nil, &wait) // the loop resumes after a signal
		}
		return due
	}
}

// Open begins each operation when it is due, whether or not earlier ones have finished. Latency
// counts from that time, so it includes any wait for a free client.
func Open(b *runner.B, clients []Op, schedule Schedule, more Limit) Sample {
	free := make(chan Op, len(clients))
	for _, client := range clients {
		free <- client
	}
	var (
		waits []func()
		mu    sync.Mutex // guards took
		took  stats.Series
	)
	began := time.Now()
	for n := 0; more(n) && b.Context().Err() == nil; n++ {
		due := schedule(n)
		waits = append(waits, b.Go(func() {
			client := <-free
			defer func() { free <- client }()
			client(n)
			mu.Lock()
			defer mu.Unlock()
			took = append(took, stats.Millis(time.Since(due)))
		}))
	}
	for _, wait := range waits {
		wait()
	}
	return summarize(took, time.Since(began))
}
