// Command coordd is a replicated coordination server that speaks the Redis protocol.
// This package holds the command line, signal handling and process tuning.
package main

import (
	"context"
	"errors"
	"os"
	"os/signal"
	"strconv"
	"syscall"
	"time"
	_ "time/tzdata" // for SCHEDULE ... TZ on a machine without a database, as in the container image

	"coordd/cmd/coordd/internal/remote"
	"coordd/internal/wait"
	"coordd/server/standalone"
)

const (
	exitFailure = 1
	exitUsage   = 2 // invalid command line, environment variable or config file
	exitStale   = 3 // a listing shows a node's own copy
)

// lastWordsTimeout is how long a node that has failed waits for a full log, before it lets its supervisor restart it.
const lastWordsTimeout = 5 * time.Second

func main() {
	command := withCommand(os.Args[1:])[0]
	if command == "serve" || command == "local" {
		// Until onSIGHUP takes over. Unlike a handler, this survives the exec in
		// bundleTimers and is inherited by child processes.
		signal.Ignore(syscall.SIGHUP)
		signal.Ignore(syscall.SIGPIPE) // a node outlives the reader of its log
	}
	if command == "serve" {
		bundleTimers()
	}
	if command == "import" {
		limitGarbage()
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx, os.Args[1:], os.Stdout, os.Stderr)
	stop()
	if err != nil {
		exit(err)
	}
}

// exit ends the process at once: an orderly shutdown could hang on a failed disk.
func exit(err error) {
	if status, ok := errors.AsType[exitStatus](err); ok {
		os.Exit(int(status))
	}
	report := func() { printError(os.Stderr, os.Args[1:], err) }
	if withCommand(os.Args[1:])[0] == "serve" {
		wait.ReturnsWithin(lastWordsTimeout, report)
	} else {
		report()
	}
	os.Exit(int(exitStatusOf(err)))
}

func exitStatusOf(err error) exitStatus {
	if isUsageError(err) {
		return exitUsage
	}
	return exitFailure
}

// exitStatus ends the process with this status and no message.
type exitStatus int

func (s exitStatus) Error() string { return "exit status " + strconv.Itoa(int(s)) }

// usageError is a mistake on the command line.
type usageError struct{ error }

func isUsageError(err error) bool {
	return errors.As(err, new(usageError)) || errors.Is(err, standalone.ErrInvalidConfig) || errors.Is(err, remote.ErrInvalid)
}
