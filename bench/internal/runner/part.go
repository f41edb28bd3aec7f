package runner

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"runtime"
	"slices"
	"strings"
	"sync"
	"time"
)

// unwindWait is how long a part that has failed or was interrupted waits for its function to end.
const unwindWait = 3 * time.Second

// B is a part of a run, as a testing.T is of a test, and a cluster.T. Any goroutine may call Fatal,
// which ends the part. Failures after that are its consequences, and are not reported.
type B struct {
	*run
	name   string
	ctx    context.Context
	cancel context.CancelFunc

	cleanups []func() // guarded by run.mu
	failed   bool     // likewise
}

// run is what all parts share.
type run struct {
	Options

	mu       sync.Mutex // guards all below
	page     bytes.Buffer
	charts   map[string][]byte // by file name
	failures []string
	offered  []string // the names that -run could select
	matched  bool
}

func newRoot(ctx context.Context, options Options) *B {
	return &B{run: &run{Options: options, charts: map[string][]byte{}}, ctx: ctx}
}

// Part calls f, and then stops the servers and removes the directories that f has made. It reports
// whether f succeeded; the run goes on in either case.
func (b *B) Part(name string, f func(*B)) bool {
	if b.ctx.Err() != nil {
		return false
	}
	part, cleaned := &B{run: b.run, name: name}, make(chan struct{})
	defer close(cleaned)
	b.Cleanup(func() { <-cleaned })
	part.ctx, part.cancel = context.WithCancel(b.ctx)
	ended := make(chan struct{})
	go func() { // ends with f, which fails once its servers are gone
		defer part.cancel()
		defer close(ended)
		f(part)
	}()
	<-part.ctx.Done()
	part.cleanUp()
	select {
	case <-ended:
	case <-time.After(unwindWait):
	}
	part.cleanUp()
	return !part.Failed() && b.ctx.Err() == nil
}

func (b *B) cleanUp() {
	b.mu.Lock()
	cleanups := b.cleanups
	b.cleanups = nil
	b.mu.Unlock()
	for _, f := range slices.Backward(cleanups) {
		f()
	}
}

// Selects reports whether -run selects a name.
func (b *B) Selects(name string) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	selected := b.pattern == nil || b.pattern.MatchString(name)
	b.offered, b.matched = append(b.offered, name), b.matched || selected
	return selected
}

// Run is Part if -run selects the name.
func (b *B) Run(name string, f func(*B)) bool { return b.Selects(name) && b.Part(name, f) }

// Go calls f on a new goroutine. If the part has ended, wait does not return.
func (b *B) Go(f func()) (wait func()) {
	done := make(chan struct{})
	go func() { // ends with f
		defer close(done)
		f()
	}()
	return func() {
		select {
		case <-done:
		case <-b.ctx.Done():
		}
		b.Check(b.ctx.Err())
	}
}

// Parallel calls f(0) to f(n-1) concurrently, and waits for all.
func (b *B) Parallel(n int, f func(i int)) {
	var waits []func()
	for i := range n {
		waits = append(waits, b.Go(func() { f(i) }))
	}
	for _, wait := range waits {
		wait()
	}
}

// Context ends with the part.
func (b *B) Context() context.Context { return b.ctx }

// Name returns the name of the part.
func (b *B) Name() string { return b.name }

// Helper does nothing.
func (b *B) Helper() {}

// TempDir returns a new directory below that of -dir.
func (b *B) TempDir() string {
	dir, err := os.MkdirTemp(b.dir, "run-")
	b.Check(err)
	b.Cleanup(func() { os.RemoveAll(dir) })
	return dir
}

// Cleanup has f called at the end of the part. The last one is called first.
func (b *B) Cleanup(f func()) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.cleanups = append(b.cleanups, f)
}

// Log prints to standard error.
func (b *B) Log(args ...any) { b.Logf("%s", fmt.Sprint(args...)) }

// Logf prints to standard error.
func (b *B) Logf(format string, args ...any) { fmt.Fprintf(os.Stderr, format+"\n", args...) }

// Errorf records a failure.
func (b *B) Errorf(format string, args ...any) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.ctx.Err() == nil {
		text := b.name + ": " + strings.TrimSpace(fmt.Sprintf(format, args...))
		b.Log("failed: ", text)
		b.failed, b.failures = true, append(b.failures, strings.ReplaceAll(text, "\n", "; "))
	}
}

// Fatalf records a failure, and ends the part and the calling goroutine.
func (b *B) Fatalf(format string, args ...any) {
	b.Errorf(format, args...)
	b.cancel()
	runtime.Goexit()
}

// Fatal is Fatalf without a format.
func (b *B) Fatal(args ...any) { b.Fatalf("%s", fmt.Sprint(args...)) }

// Check calls Fatal if there is an error.
func (b *B) Check(err error) {
	if err != nil {
		b.Fatal(err)
	}
}

// Failed reports whether this part has recorded a failure.
func (b *B) Failed() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.failed
}

// Failures returns those of all parts.
func (b *B) Failures() []string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.Clone(b.failures)
}
