package main

import (
	"fmt"
	"io"
	"os"
	"sync"
	"time"

	"golang.org/x/term"

	"coordd/cmd/coordd/internal/follow"
	"coordd/cmd/coordd/internal/remote"
)

// Away from a terminal, a status line is printed at these intervals.
const (
	changedStatusInterval   = time.Second
	unchangedStatusInterval = 10 * time.Second
)

// followOutput shows the progress and the result of import --from.
type followOutput struct {
	stdout, stderr io.Writer
	progress       *remote.Progress
	lines          bool // print the status as lines instead of redrawing it
	jsonLines      bool
	following      bool
	trigger        string // how the user starts the cut-over
	phase          string // of the previous call of status

	mu      sync.Mutex // guards the rest and the writers
	last    follow.Status
	printed time.Time
	written bool
}

func newFollowOutput(stdout, stderr io.Writer, following, asJSON bool) *followOutput {
	terminal := func(w io.Writer) bool {
		file, ok := w.(*os.File)
		return ok && term.IsTerminal(int(file.Fd())) && os.Getenv("TERM") != "dumb"
	}
	return &followOutput{
		stdout: stdout, stderr: stderr, following: following, progress: remote.NewProgress(stderr),
		lines: following && (asJSON || !terminal(stdout) || !terminal(stderr)), jsonLines: following && asJSON,
	}
}

// followEvent is one line of --follow --json.
type followEvent struct {
	Event   string `json:"event"`
	Message string `json:"message,omitempty"`
	OK      *bool  `json:"ok,omitempty"`
	*follow.Status
	*follow.Verification
}

func (o *followOutput) emit(e followEvent) error { return remote.NewJSONEncoder(o.stdout).Encode(e) }

func (o *followOutput) notice(text string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.jsonLines {
		o.emit(followEvent{Event: "notice", Message: text})
		return
	}
	o.progress.Clear()
	fmt.Fprintln(o.stderr, remote.Printable(text))
}

func (o *followOutput) status(s follow.Status) {
	if s.Phase == follow.Following && o.phase != follow.Following {
		o.notice("to cut over, stop writing to the source and " + o.trigger)
	}
	o.phase = s.Phase
	o.mu.Lock()
	defer o.mu.Unlock()
	o.written = o.written || s.Phase == follow.Loading
	if !o.lines {
		o.progress.Update("%s", describeImport(s))
		return
	}
	age := time.Since(o.printed)
	if s.Phase == o.last.Phase && (age < changedStatusInterval || s == o.last && age < unchangedStatusInterval) {
		return
	}
	o.last, o.printed = s, time.Now()
	if o.jsonLines {
		o.emit(followEvent{Event: "status", Status: &s})
	} else {
		fmt.Fprintln(o.stdout, describeImport(s))
	}
}

func describeImport(s follow.Status) string {
	switch s.Phase {
	case follow.Receiving:
		if s.SnapshotBytes == 0 {
			return "waiting for the source's snapshot"
		}
		return "receiving the snapshot: " + remote.Bytes(s.SnapshotBytes)
	case follow.Checking, follow.Loading:
		return fmt.Sprintf("%s the snapshot: %s of %s", s.Phase, remote.Bytes(s.SnapshotRead), remote.Bytes(s.SnapshotBytes))
	case follow.Verifying:
		return fmt.Sprintf("verifying: %d keys", s.VerifiedKeys)
	}
	lag := "link down, lag unknown"
	if s.LinkUp {
		lag = fmt.Sprintf("lag %s (%.1f s)", remote.Bytes(s.LagBytes), s.LagSeconds)
	}
	return fmt.Sprintf("%s: %s, %d keys pending, %d commands, offset %d", s.Phase, lag, s.PendingKeys, s.Commands, s.Offset)
}

// explain adds to a failure what it leaves in coordd.
func (o *followOutput) explain(err error) error {
	if err == nil || !o.written {
		return err
	}
	if o.following {
		return fmt.Errorf("%w\nthe copied keys remain in coordd; to continue, run the same command with --resume", err)
	}
	return fmt.Errorf("%w\nthe copied keys remain in coordd; to start again, delete them (--replace also works, but keeps keys that the source has deleted since)", err)
}

// result prints the outcome of --follow and returns failure. v is nil without a verification.
// After a hang-up nothing can be printed, which must not make a verified import fail.
func (o *followOutput) result(v *follow.Verification, failure error) error {
	o.progress.Clear()
	if o.jsonLines {
		e := followEvent{Event: "result", OK: new(failure == nil), Verification: v}
		if failure != nil {
			e.Message, failure = failure.Error(), reportedError{failure}
		}
		o.emit(e)
		return failure
	}
	if v == nil {
		return failure
	}
	for _, example := range v.Examples {
		fmt.Fprintln(o.stdout, example)
	}
	if v.SkippedKeys > 0 || v.OtherKeys > 0 {
		fmt.Fprintf(o.stdout, "not compared: %d unsupported keys at the source, %d keys in coordd from elsewhere\n", v.SkippedKeys, v.OtherKeys)
	}
	if failure == nil {
		fmt.Fprintf(o.stdout, "verified: %d keys and %d function libraries are equal on both sides; clients can switch to coordd\n", v.Keys, v.Functions)
	}
	return failure
}
