package main

import (
	"bufio"
	"context"
	"errors"
	"io"
	"os"
	"os/signal"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

// repeatedSignalWindow merges the copies of one signal, which wrappers such as timeout
// and sudo send to both the process and its group.
const repeatedSignalWindow = 20 * time.Millisecond

// cutOverControl turns signals and the Enter key into requests to an import --follow.
type cutOverControl struct {
	requested atomic.Bool // see follow.Config.CutOver
	notice    func(string)
	abort     context.CancelCauseFunc
}

// watch handles input until ctx ends; wait returns after that. The first SIGINT or SIGTERM
// arrives as firstSignal, because main has subscribed to them. keyboard may be nil.
func (c *cutOverControl) watch(ctx context.Context, firstSignal <-chan struct{}, keyboard io.Reader) (wait func()) {
	onSIGHUP(ctx, c.hangUp)
	if keyboard != nil {
		go func() { // a read of standard input cannot be interrupted
			for lines := bufio.NewScanner(keyboard); lines.Scan(); {
				c.begin()
			}
		}()
	}
	var watcher sync.WaitGroup
	watcher.Go(func() {
		select {
		case <-firstSignal:
		case <-ctx.Done():
		}
		for ctx.Err() == nil {
			time.Sleep(repeatedSignalWindow)
			next, release := signal.NotifyContext(ctx, os.Interrupt, syscall.SIGTERM)
			if !c.begin() {
				c.abort(errors.New("aborted: the copy is not verified"))
			}
			<-next.Done()
			release()
		}
	})
	return watcher.Wait
}

// begin starts a cut-over, and returns false if one is under way.
func (c *cutOverControl) begin() bool {
	if c.requested.Swap(true) {
		return false
	}
	c.notice("cutting over: catching up, then comparing both sides; another signal aborts")
	return true
}

// hangUp cancels a cut-over, whose result nobody would see once the terminal is gone.
func (c *cutOverControl) hangUp() {
	signal.Ignore(syscall.SIGPIPE) // a reader of the output, such as tee, has gone too
	if c.requested.Swap(false) {
		c.notice("SIGHUP: the cut-over is canceled; following again")
	}
}
