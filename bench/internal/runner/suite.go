// Package runner runs a benchmark: it reads the flags, builds the server, provides temporary
// directories, rounds and tables, cleans up, and writes the page.
package runner

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"coordd/internal/testing/testrig/cluster"
)

// Suite describes a benchmark.
type Suite struct {
	Name  string
	About string
	Run   func(*B)
	Flags func(*flag.FlagSet) // defines its own flags; may be nil

	Page     string // the file in bench/ in which a full run replaces its sections; "": it only prints
	Sections bool   // -run selects whole sections, so such a run replaces them too
	Target   string // of make; "": "bench-" and the name

	Rounds, MaxRounds int           // defaults of the flags; 0: 5 and 10
	Turn              time.Duration // default of the flag; 0: 1.5 s
	Before            bool          // it accepts -before
	NoServer          bool          // it needs no coordd binary

	Module string // the directory of the nested module that has the suite, in place of all but Name and About
}

// Main runs the suite that args name, and returns the exit code: 1 if a measurement failed, and 2
// for a bad command line.
func Main(args []string, suites ...Suite) int {
	i := slices.IndexFunc(suites, func(s Suite) bool { return len(args) > 0 && s.Name == args[0] })
	if i < 0 {
		fmt.Fprintln(os.Stderr, "usage: go run ./bench NAME [flags]\n\nNAME -h lists the flags. The names are:")
		for _, s := range suites {
			fmt.Fprintf(os.Stderr, "  %-11s %s\n", s.Name, s.About)
		}
		return 2
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	root, err := cluster.ModuleRoot()
	if err != nil {
		return cluster.ExitCode(err)
	}
	if suites[i].Module != "" {
		return suites[i].delegate(ctx, root, args)
	}
	options, err := suites[i].parseFlags(root, args[1:], os.Stderr)
	if err != nil {
		return cluster.ExitCode(err)
	}
	if err := suites[i].run(ctx, options); err != nil {
		fmt.Fprintf(os.Stderr, "bench %s: %v\n", args[0], err)
		return 1
	}
	return 0
}

// run measures and writes the page. An interrupted run does not replace it.
func (s Suite) run(ctx context.Context, options Options) error {
	ctx, cancel := context.WithTimeout(ctx, options.limit)
	defer cancel()
	b := newRoot(ctx, options)
	completed := b.Part(s.Name, func(b *B) {
		b.Check(os.MkdirAll(b.dir, 0o755))
		if b.Coordd == "" && !s.NoServer {
			b.Coordd = b.Build(".", "./cmd/coordd")
		}
		s.Run(b)
	})
	failures := b.Failures()
	switch {
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case completed && b.pattern != nil && !b.matched:
		return fmt.Errorf("-run selects nothing; the names are:\n  %s", strings.Join(b.offered, "\n  "))
	case len(failures) == 0:
		return b.writePage(s.Page != "")
	}
	b.Text("### Failed\n\n- %s", strings.Join(failures, "\n- "))
	err := errors.New("a measurement failed")
	if completed && b.pattern == nil {
		err = errors.Join(err, b.writePage(s.Page != ""))
	}
	return err
}

// delegate builds the suite's module and runs it with the same arguments.
func (s Suite) delegate(ctx context.Context, root string, args []string) int {
	code := 1
	newRoot(context.Background(), Options{Root: root}).Part(s.Name, func(b *B) {
		cmd := exec.CommandContext(ctx, b.Build(s.Module, "."), args...)
		cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
		cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) } // so that it cleans up
		b.Check(cmd.Start())
		_ = cmd.Wait() // it has printed its own error
		code = cmd.ProcessState.ExitCode()
	})
	return code
}

// Try runs f without a command line, for tests. It returns the failures.
func Try(ctx context.Context, options Options, f func(*B)) (page, failures string) {
	b := newRoot(ctx, options)
	b.Part("try", f)
	return b.page.String(), strings.Join(b.Failures(), "\n")
}
