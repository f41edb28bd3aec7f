package main

import (
	"context"
	"runtime/debug"
	"slices"
	"sync/atomic"
	"time"

	"github.com/hibiken/asynq"

	"coordd/bench/internal/runner"
	"coordd/client"
)

// producers add asynq's tasks, which has no call for many.
const producers = 50

// A stopwatch runs from the first of some jobs to the last.
type stopwatch struct {
	jobs    int64
	started atomic.Int64
	first   chan time.Time
	last    chan time.Time
}

func newStopwatch(jobs int) *stopwatch {
	return &stopwatch{jobs: int64(jobs), first: make(chan time.Time, 1), last: make(chan time.Time, 1)}
}

func (s *stopwatch) count() error {
	switch s.started.Add(1) {
	case 1:
		s.first <- time.Now()
	case s.jobs:
		s.last <- time.Now()
	}
	return nil
}

func (s *stopwatch) await(b *runner.B) time.Duration {
	select {
	case last := <-s.last:
		return last.Sub(<-s.first)
	case <-time.After(drainTimeout):
		b.Fatalf("%d of %d jobs ran in %v", s.started.Load(), s.jobs, drainTimeout)
		return 0
	}
}

func goWorker(b *runner.B, addr string) drain {
	db, err := client.Dial(b.Context(), []string{addr}, client.DialConfig{})
	b.Check(err)
	b.Cleanup(func() { db.Close() })
	queue := client.NewQueue(db, "go", client.QueueConfig{})
	return func(jobs, concurrency int) time.Duration {
		b.Check(queue.Push(b.Context(), slices.Repeat([]string{payload}, jobs)...))
		ctx, stop := context.WithCancel(b.Context())
		watch := newStopwatch(jobs)
		defer b.Go(func() {
			b.Check(queue.Work(ctx, concurrency, func(context.Context, client.Item) error { return watch.count() }))
		})()
		defer stop()
		return watch.await(b)
	}
}

func asynqWorker(b *runner.B, addr string) drain {
	redis := asynq.RedisClientOpt{Addr: addr}
	producer := asynq.NewClient(redis)
	b.Cleanup(func() { producer.Close() })
	return func(jobs, concurrency int) time.Duration {
		b.Parallel(producers, func(first int) {
			for i := first; i < jobs; i += producers {
				_, err := producer.Enqueue(asynq.NewTask("mail", []byte(payload)))
				b.Check(err)
			}
		})
		// With the default of a second between polls of an empty queue, it would only take longer to stop.
		server := asynq.NewServer(redis, asynq.Config{Concurrency: concurrency, LogLevel: asynq.ErrorLevel, TaskCheckInterval: 50 * time.Millisecond})
		watch := newStopwatch(jobs)
		b.Check(server.Start(asynq.HandlerFunc(func(context.Context, *asynq.Task) error { return watch.count() })))
		defer server.Shutdown()
		return watch.await(b)
	}
}

func asynqVersion() string {
	info, _ := debug.ReadBuildInfo()
	i := slices.IndexFunc(info.Deps, func(m *debug.Module) bool { return m.Path == "github.com/hibiken/asynq" })
	return "asynq " + info.Deps[i].Version
}
