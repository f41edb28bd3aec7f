package cluster

import (
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"
	"runtime"
	"slices"
	"sync"
	"time"
)

// A Program is the T of a program: what a *testing.T is to a test. It prints what
// it is told to standard output, and may be used by many at a time.
type Program struct {
	name  string
	began time.Time

	mu       sync.Mutex // guards all below
	cleanups []func()
	errors   []string
}

// NewProgram gives one that has noted nothing yet.
func NewProgram(name string) *Program { return &Program{name: name, began: time.Now()} }

// Run calls f and then all that was handed to Cleanup, also when f did not return
// because of a Fatal.
func (p *Program) Run(f func()) {
	done := make(chan struct{})
	go func() { // ends with f
		defer close(done)
		f()
	}()
	<-done
	for {
		p.mu.Lock()
		n := len(p.cleanups)
		if n == 0 {
			p.mu.Unlock()
			return
		}
		last := p.cleanups[n-1]
		p.cleanups = p.cleanups[:n-1]
		p.mu.Unlock()
		last()
	}
}

// ExitCode is that of a program which could not do what it was told to, and says why: 2.
// It is 0 without an error, and where help was asked for.
func ExitCode(err error) int {
	if err == nil || errors.Is(err, flag.ErrHelp) {
		return 0
	}
	fmt.Fprintln(os.Stderr, err)
	return 2
}

// ExitCode is that of the program after its run: 1 where something was wrong. A report is
// added to the file record; "" is none.
func (p *Program) ExitCode(record string, report any) int {
	if record != "" {
		if err := AppendLine(record, report); err != nil {
			return ExitCode(err)
		}
	}
	if p.Failed() {
		return 1
	}
	return 0
}

// AppendLine adds something to a file, as a line of JSON.
func AppendLine(path string, what any) error {
	line, err := json.Marshal(what)
	if err != nil {
		return err
	}
	f, err := os.OpenFile(path, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	defer f.Close()
	_, err = f.Write(append(line, '\n'))
	return err
}

// Helper does nothing here.
func (p *Program) Helper() {}

// Name is the name of the run.
func (p *Program) Name() string { return p.name }

// TempDir is a new folder that goes with the run.
func (p *Program) TempDir() string {
	dir, err := os.MkdirTemp("", "coordd-run-*")
	if err != nil {
		p.Fatal(err)
	}
	p.Cleanup(func() { os.RemoveAll(dir) })
	return dir
}

// Cleanup has f called at the end.
func (p *Program) Cleanup(f func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.cleanups = append(p.cleanups, f)
}

// Failed tells whether anything was wrong so far.
func (p *Program) Failed() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.errors) > 0
}

// Errors lists what was wrong so far.
func (p *Program) Errors() []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clone(p.errors)
}

// Log prints a line.
func (p *Program) Log(args ...any) { p.print(fmt.Sprint(args...)) }

// Logf prints a line.
func (p *Program) Logf(format string, args ...any) { p.print(fmt.Sprintf(format, args...)) }

// Errorf notes that something was wrong, and goes on.
func (p *Program) Errorf(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	p.mu.Lock()
	p.errors = append(p.errors, text)
	p.mu.Unlock()
	p.print("WRONG: " + text)
}

// Fatal notes that something was wrong, and ends the run.
func (p *Program) Fatal(args ...any) { p.Fatalf("%s", fmt.Sprint(args...)) }

// Fatalf notes that something was wrong, and ends the run.
func (p *Program) Fatalf(format string, args ...any) {
	p.Errorf(format, args...)
	runtime.Goexit()
}

func (p *Program) print(text string) {
	fmt.Printf("%8.3f %s\n", time.Since(p.began).Seconds(), text)
}
