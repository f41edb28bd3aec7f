package main

import (
	"context"
	"io"
	"os"
	"syscall"
	"testing"

	"coordd/cmd/coordd/internal/follow"
	"coordd/internal/testing/testwait"
)

func TestHangUpCancelsTheCutOver(t *testing.T) {
	ctx, abort := context.WithCancelCause(t.Context())
	control := &cutOverControl{notice: func(string) {}, abort: abort}
	keyboard, keys := io.Pipe()
	defer keys.Close()
	defer control.watch(ctx, nil, keyboard)()
	defer abort(nil)
	for range 2 {
		io.WriteString(keys, "\n")
		testwait.Until(t, "Enter begins a cut-over", control.requested.Load)
		syscall.Kill(os.Getpid(), syscall.SIGHUP)
		testwait.Until(t, "SIGHUP cancels it", func() bool { return !control.requested.Load() })
	}
}

func TestVerifiedImportSucceedsWithoutATerminal(t *testing.T) {
	_, gone := io.Pipe()
	gone.Close()
	for _, asJSON := range []bool{false, true} {
		if err := newFollowOutput(gone, gone, true, asJSON).result(&follow.Verification{Equal: true}, nil); err != nil {
			t.Errorf("JSON %v: %v", asJSON, err)
		}
	}
}
