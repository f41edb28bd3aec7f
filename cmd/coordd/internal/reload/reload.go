// Package reload runs a command whenever the live members of a pool change. It implements
// coordd watch --exec.
package reload

import (
	"bytes"
	"context"
	"fmt"
	"log"
	"os"
	"time"

	"coordd/cmd/coordd/internal/job"
	"coordd/cmd/coordd/internal/remote"
)

const (
	// markPoll is how often the pool is read without an event: CHANGES does not report marks.
	markPoll = time.Second
	// The delay before a failed command is repeated doubles from minRetry to maxRetry.
	minRetry = time.Second
	maxRetry = time.Minute
	grace    = 5 * time.Second // between SIGTERM and SIGKILL
)

// Watcher runs Command with the live members of Pool on standard input.
type Watcher struct {
	Session *remote.Session
	Pool    string
	Command string // a shell line
	Log     *log.Logger
}

// Run returns when ctx ends or the pool cannot be read. If the shell cannot run the command
// at the first attempt, it returns the shell's exit status instead of an error.
func (w *Watcher) Run(ctx context.Context) (int, error) {
	// Events only say when to look. The members come from one PICKINFO, so they are never partial.
	feed := remote.Feed{Session: w.Session, Key: w.Pool, Cursor: remote.FromState}
	if _, err := feed.Next(ctx); err != nil {
		return 0, err
	}
	changed, failed := make(chan struct{}, 1), make(chan error, 1)
	go func() { failed <- follow(ctx, &feed, changed) }() // ends with the session at the latest
	var (
		last    []byte        // the input of the last run
		delay   time.Duration // 0 unless that run failed
		retryAt time.Time
	)
	for {
		input, err := liveMembers(ctx, w.Session, w.Pool)
		if err != nil {
			return 0, err
		}
		if !bytes.Equal(input, last) || delay > 0 && !time.Now().Before(retryAt) {
			switch status, err := w.runCommand(ctx, input); {
			case err != nil || last == nil && job.NotStarted(status):
				return status, err
			case status != 0:
				delay = min(max(2*delay, minRetry), maxRetry)
				retryAt = time.Now().Add(delay)
				w.Log.Printf("the command failed with status %d; retrying in %v, or at the next change", status, delay)
			default:
				delay = 0
			}
			last = input
		}
		select {
		case <-changed:
		case <-time.After(markPoll):
		case err := <-failed:
			return 0, err
		}
	}
}

// follow signals changed after each batch of events, until ctx ends or the feed fails for good.
func follow(ctx context.Context, feed *remote.Feed, changed chan<- struct{}) error {
	for {
		if _, err := feed.Next(ctx); err != nil {
			return err
		}
		select {
		case changed <- struct{}{}:
		default:
		}
	}
}

func (w *Watcher) runCommand(ctx context.Context, input []byte) (status int, err error) {
	stdin, pipe, err := os.Pipe()
	if err != nil {
		return 0, err
	}
	defer pipe.Close()
	j, err := job.Start([]string{"/bin/sh", "-c", w.Command}, nil, stdin)
	stdin.Close()
	if err != nil {
		return 0, err
	}
	go func() { // ends when the pipe is closed at the latest
		_, _ = pipe.Write(input) // the command need not read it
		pipe.Close()
	}()
	select {
	case <-j.Exited():
		status = j.Status()
	case <-ctx.Done():
	}
	if err := j.Stop(grace); err != nil {
		return 0, fmt.Errorf("stopping the command: %w", err)
	}
	return status, ctx.Err()
}
