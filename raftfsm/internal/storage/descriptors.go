package storage

import (
	"context"
	"log/slog"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"coordd/internal/wait"
)

// The pause between attempts doubles within these limits.
const (
	minDescriptorPause = 5 * time.Millisecond
	maxDescriptorPause = 250 * time.Millisecond
)

// Descriptors makes a node wait while the process or the system has no free file descriptor.
// Unlike a failed write or sync, a failed open leaves the disk in a known state, so it can be
// repeated. A nil or zero Descriptors never waits.
type Descriptors struct {
	mu      sync.Mutex // guards all below
	ctx     context.Context
	log     *slog.Logger
	waiting int
	cause   error // nil unless an operation is waiting
}

// Enable lets operations wait from now until ctx ends.
func (d *Descriptors) Enable(ctx context.Context, log *slog.Logger) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.ctx, d.log = ctx, log
}

// Shortage returns the error of an operation that is waiting, or nil.
func (d *Descriptors) Shortage() error {
	if d == nil {
		return nil
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.cause
}

// Retry repeats op for as long as it fails for lack of a descriptor.
func (d *Descriptors) Retry(op func() error) error {
	err := op()
	if d == nil || !outOfDescriptors(err) {
		return err
	}
	ctx := d.beginWait(err)
	if ctx == nil {
		return err
	}
	defer d.endWait()
	for pause := minDescriptorPause; outOfDescriptors(err) && wait.Sleep(ctx, pause); pause = min(2*pause, maxDescriptorPause) {
		err = op()
	}
	return err
}

// beginWait returns nil before Enable.
func (d *Descriptors) beginWait(cause error) context.Context {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.ctx == nil {
		return nil
	}
	if d.waiting == 0 {
		d.log.Warn("out of file descriptors; writes wait until one is free: close files or raise the limit (ulimit -n)", "error", cause)
	}
	d.waiting++
	d.cause = cause
	return d.ctx
}

func (d *Descriptors) endWait() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.waiting--
	if d.waiting == 0 {
		d.log.Warn("no longer waiting for file descriptors", "error", d.cause)
		d.cause = nil
	}
}

// outOfDescriptors goes by the text, because hashicorp/raft does not wrap errors. The text of
// ENFILE contains that of EMFILE.
func outOfDescriptors(err error) bool {
	return err != nil && strings.Contains(err.Error(), unix.EMFILE.Error())
}
