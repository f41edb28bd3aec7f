package main

import (
	"context"
	"os"
	"os/signal"
	"syscall"
)

// onSIGHUP calls f after each SIGHUP, from a goroutine that ends with ctx. The
// signal stays subscribed afterwards, so that it cannot cut a shutdown short.
func onSIGHUP(ctx context.Context, f func()) {
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGHUP)
	go func() {
		for {
			select {
			case <-ctx.Done():
				return
			case <-signals:
				f()
			}
		}
	}()
}

// forwardSIGHUP passes SIGHUP on to the nodes of coordd local until ctx ends. Call
// it after starting them: until then they inherit that the signal is ignored.
func (s *supervisor) forwardSIGHUP(ctx context.Context) {
	onSIGHUP(ctx, func() {
		for _, node := range s.processes.Range {
			_ = node.(*os.Process).Signal(syscall.SIGHUP) // fails only for a node that has exited
		}
	})
}
