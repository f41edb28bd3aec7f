package leased

import (
	"context"
	"log"
	"sync"
	"time"

	"coordd/cmd/coordd/internal/remote"
	"coordd/internal/wait"
)

// failureReport tells the cluster why a member is not in its pool. A cluster or user without
// POOLFAIL does without.
type failureReport struct {
	session      *remote.Session
	pool, member string
	timeout      time.Duration
	log          *log.Logger
	logDenial    sync.Once
}

// send tries once.
func (f *failureReport) send(ctx context.Context, args ...any) {
	ctx, cancel := context.WithTimeout(ctx, f.timeout)
	defer cancel()
	sent := make(chan struct{})
	go func() { // ends with the session at the latest
		defer close(sent)
		if err := f.session.Do(ctx, args...).Err(); remote.Code(f.session.Explain(err)) == "NOPERM" {
			f.logDenial.Do(func() { f.log.Printf("the pool will not show why this member is absent: %v", err) })
		}
	}()
	select {
	case <-sent:
	case <-ctx.Done():
	}
}

// once is for a member that this process has given up.
func (f *failureReport) once(reason string) {
	f.send(context.Background(), "POOLFAIL", f.pool, f.member, reason)
}

// keep repeats the report until ctx ends, so that it outlasts an outage and the record's retention.
func (f *failureReport) keep(ctx context.Context, every time.Duration, reason func() any) {
	for {
		// It is not interrupted, or it could arrive after the member's return or the withdrawal.
		f.send(context.WithoutCancel(ctx), "POOLFAIL", f.pool, f.member, reason())
		if !wait.Sleep(ctx, every) {
			return
		}
	}
}

func (f *failureReport) withdraw() { f.send(context.Background(), "POOLFORGET", f.pool, f.member) }
