package follow

import (
	"context"
	"io"
	"math"
	"slices"
	"strings"
	"time"

	"coordd/cmd/coordd/internal/migrate"
	"coordd/internal/rdb"
)

func (f *follower) awaitSnapshot(ctx context.Context) error {
	select {
	case <-ctx.Done():
		return context.Cause(ctx)
	case f.next = <-f.link.histories:
		return nil
	}
}

func (f *follower) dropSnapshot() {
	if f.next != nil {
		f.next.snapshot.Close()
	}
	f.next, f.nextContents = nil, inventory{}
}

func (f *follower) readSnapshot(phase string) io.Reader {
	f.enter(phase)
	return readMeter{io.NewSectionReader(f.next.snapshot, 0, math.MaxInt64), f.monitor}
}

func (f *follower) check(ctx context.Context, opts migrate.Options) (*migrate.Report, error) {
	return migrate.Check(ctx, f.cfg.Target, f.readSnapshot(Checking), opts)
}

// inventory lists the contents of a snapshot.
type inventory struct {
	keys        map[key]expiry
	unsupported []key
	code        map[string]bool // of function libraries
}

func takeInventory(ctx context.Context, r io.Reader) (inventory, error) {
	inv := inventory{keys: map[key]expiry{}, code: map[string]bool{}}
	file, err := rdb.NewFileReader(r)
	if err != nil {
		return inv, err
	}
	for ctx.Err() == nil {
		rec, err := file.Next()
		if err == io.EOF {
			break
		}
		if err != nil {
			return inv, err
		}
		switch k := (key{rec.DB, strings.Clone(rec.Key)}); {
		case rec.Type == rdb.FunctionRecord:
			inv.code[strings.Clone(rec.Text)] = true
		case rec.Type == rdb.AuxRecord, rec.Type == rdb.IgnoredRecord:
		case rec.Type == rdb.KeyRecord && k.inRange():
			inv.keys[k] = expiry{rec.Deadline, earliest(rec.Value.Deadlines...)}
		default:
			inv.unsupported = append(inv.unsupported, k)
		}
	}
	return inv, ctx.Err()
}

// expired returns the keys that the loader drops by now, in whole or in part.
func (inv inventory) expired() (keys []key) {
	now := time.Now().UnixMilli()
	for k, e := range inv.keys {
		if e.due(now) {
			keys = append(keys, k)
		}
	}
	return keys
}

// loadOptions let a snapshot overwrite what the import has written.
func (f *follower) loadOptions() migrate.Options {
	opts := f.cfg.Options
	opts.Owned = func(db int, name string) bool {
		return db == migrate.LibraryDB && f.libraries[name] || f.owns(key{db, name})
	}
	return opts
}

// resync replaces all imported data with the snapshot of a full resync.
func (f *follower) resync(ctx context.Context) error {
	f.stopDecoder()
	if err := f.checkSnapshot(ctx); err != nil {
		return err
	}
	if err := f.loadSnapshot(ctx); err != nil {
		return err
	}
	f.enter(Following)
	return nil
}

func (f *follower) checkSnapshot(ctx context.Context) (err error) {
	if _, err = f.check(ctx, f.loadOptions()); err == nil {
		f.nextContents, err = takeInventory(ctx, f.readSnapshot(Checking))
	}
	return err
}

// loadSnapshot writes the snapshot that checkSnapshot has accepted, and starts on its stream.
func (f *follower) loadSnapshot(ctx context.Context) error {
	defer f.dropSnapshot()
	h, inv := f.next, f.nextContents
	if err := f.prepareLoad(ctx, inv); err != nil {
		return err
	}
	for k := range inv.keys {
		f.journal.add(k)
	}
	f.journal.flush()
	report, err := migrate.Load(ctx, f.cfg.Target, f.readSnapshot(Loading), f.loadOptions())
	if err != nil {
		return err
	}
	if err := f.takeOwnership(ctx, inv); err != nil {
		return err
	}
	for _, warning := range report.Warnings {
		f.monitor.notice("%v", warning)
	}
	f.monitor.notice("imported %d keys and %d function libraries from the snapshot", report.Keys, report.Functions)

	f.history, f.applied, f.db = h, h.start, int(integer(report.Aux["repl-stream-db"]))
	f.backlog, f.pending, f.outageBegan = nil, nil, time.Time{}
	batches := make(chan []unit)
	f.batches = batches
	ctx, f.stopDecoder = context.WithCancel(ctx)
	f.workers.Go(func() {
		if err := decode(ctx, h, batches); err != nil {
			f.fail(err)
		}
	})
	f.monitor.update(func(s *Status) { s.Offset, s.PendingKeys = f.applied, len(f.stale) })
	return nil
}

// prepareLoad deletes imported keys that the snapshot lacks. It also takes keys of others
// out of inv: the check reports no conflict for a key that has expired in the snapshot.
func (f *follower) prepareLoad(ctx context.Context, inv inventory) error {
	clear(f.stale)
	clear(f.skipped)
	var gone []key
	for k := range f.owned {
		if _, kept := inv.keys[k]; !kept {
			gone = append(gone, k)
		}
	}
	for keys := range slices.Chunk(inv.expired(), batchCommands) {
		foreign, err := f.foreignKeys(ctx, keys)
		if err != nil {
			return err
		}
		for _, k := range keys {
			if foreign[k] && !f.cfg.Options.Replace {
				delete(inv.keys, k)
				f.markStale(k)
			}
		}
	}
	return f.deleteKeys(ctx, gone)
}

func (f *follower) takeOwnership(ctx context.Context, inv inventory) error {
	f.markStale(inv.expired()...)
	for k := range f.stale {
		if _, loaded := inv.keys[k]; !loaded && f.owns(k) {
			inv.keys[k] = expiry{} // its deletion had an unknown outcome
		}
	}
	f.owned = inv.keys
	for _, k := range inv.unsupported {
		f.skipped[k] = true
	}
	f.functionsStale = len(f.libraries) > 0
	return f.retry(ctx, "coordd", func() error {
		libraries, err := listLibraries(ctx, &f.target)
		for name, code := range libraries {
			if inv.code[code] {
				f.ownLibrary(name)
			}
		}
		return err
	})
}
