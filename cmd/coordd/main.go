// Command coordd is a coordination server that speaks the Redis protocol and
// keeps its word when machines die. This package joins the others: it alone
// knows them all.
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"syscall"
)

// The exit codes.
const (
	exitFailure = 1
	exitUsage   = 2 // the command line, a variable or the config file is wrong
)

func main() {
	command, _ := commandOf(os.Args[1:])
	if command == "serve" || command == "local" {
		// Until onSIGHUP takes over. Unlike a handler, this survives the exec in
		// bundleTimers and is inherited by child processes.
		signal.Ignore(syscall.SIGHUP)
	}
	if command == "serve" {
		bundleTimers()
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx, os.Args[1:], os.Stdout, os.Stderr)
	stop()
	if err == nil {
		return
	}
	fmt.Fprintln(os.Stderr, "coordd:", err)
	var usage usageError
	if errors.As(err, &usage) {
		os.Exit(exitUsage)
	}
	os.Exit(exitFailure)
}

// commandOf takes the command off a command line. Without one, or with flags alone,
// that is serve.
func commandOf(args []string) (command string, rest []string) {
	if len(args) > 0 && (len(args[0]) == 0 || args[0][0] != '-') {
		return args[0], args[1:]
	}
	return "serve", args
}

// run does what the command line asks for.
func run(ctx context.Context, args []string, stdout, stderr io.Writer) error {
	command, args := commandOf(args)
	switch command {
	case "serve":
		s, chosen, err := resolveSettings(args, os.Getenv)
		if errors.Is(err, errHelp) {
			return printHelp(stdout, []string{"serve"})
		}
		if err != nil {
			return err
		}
		warnAboutSettings(stderr, s, chosen, os.Environ())
		return serve(ctx, s, stdout, stderr)
	case "local":
		return runLocal(ctx, args, stdout, stderr)
	case "check":
		return runCheck(args, stdout)
	case "recover":
		return runRecover(args, os.Stdin, stdout)
	case "version":
		return printVersion(stdout)
	case "help":
		return printHelp(stdout, args)
	}
	return usageError{fmt.Errorf("unknown command %q; `coordd help` lists them", command)}
}
