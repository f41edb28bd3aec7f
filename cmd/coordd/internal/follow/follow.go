package follow

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"sync"
	"time"

	"coordd/cmd/coordd/internal/migrate"
	"coordd/commands"
	"coordd/internal/wait"
	"coordd/ring"
)

const (
	batchCommands  = 2000
	batchBytes     = 4 << 20
	idleInterval   = 20 * time.Millisecond
	statusInterval = 100 * time.Millisecond
	slotsInterval  = time.Second
	noLimit        = math.MaxInt64
)

// follower copies one server, or one shard of a Redis Cluster. One goroutine uses it at a time.
type follower struct {
	cfg            Config
	shard          *shard // nil unless the source is a Redis Cluster
	journal        *journal
	source, target conn
	writers        map[int]*conn // by group
	link           *link
	monitor        *monitor
	table          *commands.Table
	layout         layout
	ttlCommand     string
	workers        *sync.WaitGroup // they stop when fail is called
	fail           context.CancelCauseFunc

	next         *history // received, but not loaded yet
	nextContents inventory

	history     *history
	stopDecoder context.CancelFunc
	batches     chan []unit
	backlog     []unit // the rest of a batch
	applied     int64  // replication offset
	db          int    // selected in the stream
	queue       []op
	writes      int64 // commands of the source's clients, as opposed to expiry
	lastWrite   op

	keyset
	pending        []*sample // in the order of their offsets
	nextSample     time.Time
	libraries      map[string]bool // imported function libraries
	functionsStale bool
	noticed        map[string]bool
	outageBegan    time.Time
	slotsChecked   time.Time
}

// newFollower returns the follower of a shard, or of a whole server if s is nil.
func (im *importer) newFollower(dial migrate.Dialer, s *shard, j *journal) *follower {
	f := &follower{
		cfg: im.cfg, shard: s, journal: j, workers: &im.workers, fail: im.fail, monitor: im.display.newMonitor(),
		source: conn{dial: dial, pinned: true}, target: conn{dial: im.cfg.Target.Open},
		table: commands.NewTable(commands.DataGroups()...), stopDecoder: func() {},
		writers: map[int]*conn{}, keyset: newKeyset(), libraries: map[string]bool{}, noticed: map[string]bool{},
	}
	f.link = &link{dial: dial, once: im.once, monitor: f.monitor, histories: make(chan *history, 1)}
	if s != nil {
		f.monitor.prefix = "shard " + s.addr + ": "
		f.fail = func(err error) { im.fail(fmt.Errorf("shard %s: %w", s.addr, err)) }
	}
	return f
}

func (f *follower) startLink(ctx context.Context) {
	f.workers.Go(func() {
		if err := f.link.run(ctx); err != nil {
			f.fail(err)
		}
		<-ctx.Done()
		f.link.discard()
	})
	f.workers.Go(func() {
		for wait.Sleep(ctx, statusInterval) {
			f.monitor.report(f.link)
		}
	})
}

// covers reports whether a key belongs to this follower's part of the source.
func (f *follower) covers(k key) bool {
	return f.shard == nil || f.shard.slots.Has(ring.SlotOf(k.name))
}

// checkSlots fails if the follower's shard is gaining or losing slots.
func (f *follower) checkSlots(ctx context.Context) error {
	if f.shard == nil {
		return nil
	}
	return checkSlots(ctx, &f.source, f.shard.slots)
}

// watchSlots is checkSlots at intervals. The link reports a master that cannot be reached.
func (f *follower) watchSlots(ctx context.Context) error {
	if time.Since(f.slotsChecked) < slotsInterval {
		return nil
	}
	err := f.checkSlots(ctx)
	if f.slotsChecked = time.Now(); temporary(err) {
		return nil
	}
	return err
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
		case f.next = <-f.link.histories:
			return f.resync(ctx)
		case f.backlog = <-f.batches:
		case <-time.After(idleInterval):
		}
	}
	if err := f.watchSlots(ctx); err != nil {
		return err
	}
	if len(f.pending) > 0 {
		limit = min(limit, f.pending[0].offset)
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
		f.endOutage()
	}
	if err := f.recopy(ctx); err != nil {
		return err
	}
	f.journal.flush() // a killed import must not go on claiming the keys that it has deleted
	f.monitor.update(func(s *Status) { s.Offset, s.PendingKeys = f.applied, len(f.stale) })
	if f.settled() {
		f.history.settled.Store(f.applied)
	}
	return nil
}
