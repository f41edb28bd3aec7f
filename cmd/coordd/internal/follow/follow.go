package follow

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"sync"
	"time"

	"coordd/cmd/coordd/internal/migrate"
	"coordd/commands"
)

const (
	batchCommands  = 2000
	batchBytes     = 4 << 20
	idleInterval   = 20 * time.Millisecond
	statusInterval = 100 * time.Millisecond
	noLimit        = math.MaxInt64
)

// Config describes an import. The callbacks are required and never run concurrently.
type Config struct {
	Source  Source
	Target  migrate.Dialer
	Options migrate.Options
	CutOver <-chan struct{} // Follow cuts over when it is closed
	Status  func(Status)    // called several times a second
	Notice  func(string)
}

// follower is the state of an import. One goroutine uses it.
type follower struct {
	cfg            Config
	source, target conn
	writers        map[int]*conn // by group
	link           *link
	monitor        *monitor
	table          *commands.Table
	layout         layout
	ttlCommand     string
	workers        sync.WaitGroup // they stop when fail is called
	fail           context.CancelCauseFunc

	history     *history
	stopDecoder context.CancelFunc
	batches     chan []unit
	backlog     []unit // the rest of a batch
	applied     int64  // replication offset
	db          int    // selected in the stream
	queue       []op
	writes      int64 // commands of the source's clients, as opposed to expiry

	keyset
	pending        *sample
	nextSample     time.Time
	libraries      map[string]bool // imported function libraries
	functionsStale bool
	noticed        map[string]bool
	outageBegan    time.Time
}

// Copy imports one snapshot of the source or, with dryRun, only checks it.
func Copy(ctx context.Context, cfg Config, dryRun bool) (report *migrate.Report, err error) {
	err = run(ctx, cfg, true, func(ctx context.Context, f *follower, h *history) error {
		defer h.snapshot.Close()
		if report, err = f.check(ctx, h, cfg.Options); err == nil && !dryRun {
			report, err = migrate.Load(ctx, cfg.Target, f.readSnapshot(h, Loading), cfg.Options)
		}
		return err
	})
	return report, err
}

// Follow imports a snapshot and all later writes until cfg.CutOver is closed. It then
// catches up and compares both sides.
func Follow(ctx context.Context, cfg Config) (v *Verification, err error) {
	err = run(ctx, cfg, false, func(ctx context.Context, f *follower, h *history) error {
		for err = f.adopt(ctx, h); err == nil && !f.cuttingOver(); {
			err = f.step(ctx, noLimit)
		}
		if err == nil {
			v, err = f.cutOver(ctx)
		}
		return err
	})
	return v, err
}

// run starts the link and calls work with its first snapshot.
func run(ctx context.Context, cfg Config, once bool, work func(context.Context, *follower, *history) error) error {
	ctx, fail := context.WithCancelCause(ctx)
	m := &monitor{onStatus: cfg.Status, onNotice: cfg.Notice, status: Status{Phase: Receiving}}
	f := &follower{
		cfg: cfg, source: conn{dial: cfg.Source.dial}, target: conn{dial: cfg.Target.Open}, monitor: m, fail: fail,
		link:  &link{source: cfg.Source, once: once, monitor: m, histories: make(chan *history, 1)},
		table: commands.NewTable(commands.DataGroups()...), stopDecoder: func() {},
		writers: map[int]*conn{}, keyset: newKeyset(), libraries: map[string]bool{}, noticed: map[string]bool{},
	}
	defer f.workers.Wait()
	defer fail(nil) // also closes all connections
	if err := f.preflight(ctx); err != nil {
		return err
	}
	f.workers.Go(func() {
		if err := f.link.run(ctx); err != nil {
			fail(err)
		}
		<-ctx.Done()
		f.link.discard()
	})
	f.workers.Go(func() {
		for pause(ctx, statusInterval) == nil {
			m.report(f.link)
		}
	})
	select {
	case <-ctx.Done():
		return context.Cause(ctx)
	case h := <-f.link.histories:
		if err := work(ctx, f, h); err != nil {
			return cmp.Or(context.Cause(ctx), err)
		}
		return nil
	}
}

func (f *follower) enter(phase string) {
	f.monitor.update(func(s *Status) { s.Phase, s.SnapshotRead = phase, 0 })
	f.monitor.report(f.link)
}

func (f *follower) noticeOnce(topic, text string) {
	if !f.noticed[topic] {
		f.noticed[topic] = true
		f.monitor.notice("%s", text)
	}
}

func (f *follower) settled() bool { return len(f.stale) == 0 && !f.functionsStale }

// decode sends the stream in batches, each ending early where the received data does.
func decode(ctx context.Context, h *history, batches chan<- []unit) error {
	for d := newDecoder(h.stream, h.start); ; {
		var batch []unit
		for n, start := 0, d.offset; len(batch) == 0 || n < batchCommands && d.offset < min(h.received(), start+batchBytes); {
			u, err := d.unit()
			if errors.Is(err, io.ErrClosedPipe) {
				return nil
			}
			if err != nil {
				return fmt.Errorf("replication stream at offset %d: %w", d.offset, err)
			}
			batch, n = append(batch, u), n+len(u.commands)
		}
		select {
		case batches <- batch:
		case <-ctx.Done():
			return nil
		}
	}
}

// step applies at most one batch, up to the offset limit, and then copies stale keys.
func (f *follower) step(ctx context.Context, limit int64) error {
	if len(f.backlog) == 0 {
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case h := <-f.link.histories:
			return f.adopt(ctx, h)
		case f.backlog = <-f.batches:
		case <-time.After(idleInterval):
		}
	}
	if f.pending != nil {
		limit = min(limit, f.pending.offset)
	}
	for ; len(f.backlog) > 0 && f.applied < limit; f.backlog = f.backlog[1:] {
		for _, args := range f.backlog[0].commands {
			if err := f.translate(ctx, args); err != nil {
				return err
			}
		}
		f.applied = f.backlog[0].end
	}
	if len(f.queue) > 0 {
		if err := f.flush(ctx); err != nil {
			return err
		}
		f.outageBegan = time.Time{}
	}
	if err := f.recopy(ctx); err != nil {
		return err
	}
	f.monitor.update(func(s *Status) { s.Offset, s.PendingKeys = f.applied, len(f.stale) })
	if f.settled() {
		f.history.settled.Store(f.applied)
	}
	return nil
}
