package main

import (
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// showTimers is a stub that bundles its timers and tells the slack that it then has,
// its process id and its arguments.
func showTimers() {
	bundleTimers()
	slack, err := unix.PrctlRetInt(unix.PR_GET_TIMERSLACK, 0, 0, 0, 0)
	fmt.Println(time.Duration(slack), err, os.Getpid(), os.Args[1:])
}

// A program is started again only when that gives it another slack.
func TestWidenSlack(t *testing.T) {
	for _, c := range []struct {
		what          string
		before, after time.Duration
		want          bool
	}{
		{"the usual", 50 * time.Microsecond, timerSlack, true},
		{"started again", timerSlack, timerSlack, false},
		{"under real-time scheduling", 0, 0, false},
	} {
		slack := c.before
		got := widenSlack(func(option int, _, _, _, _ uintptr) (int, error) {
			if option == unix.PR_SET_TIMERSLACK {
				slack = c.after
				return 0, nil
			}
			return int(slack), nil
		})
		if got != c.want {
			t.Errorf("%s: %v", c.what, got)
		}
	}
}

// The process that tells its slack is the one that was started, and as it was started.
func TestBundleTimers(t *testing.T) {
	if slices.Contains(os.Args, "a b") {
		showTimers()
		os.Exit(0)
	}
	cmd := exec.Command(os.Args[0], "-test.run=^TestBundleTimers$", "a b")
	var out strings.Builder
	cmd.Stdout, cmd.Stderr = &out, os.Stderr
	if err := cmd.Run(); err != nil {
		t.Fatal(err)
	}
	if want := fmt.Sprintln(timerSlack, "<nil>", cmd.Process.Pid, cmd.Args[1:]); out.String() != want {
		t.Errorf("it says %q, want %q", out.String(), want)
	}
}
