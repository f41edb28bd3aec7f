package follow

import (
	"context"
	"fmt"
	"io"
	"math"
	"slices"
	"strings"
	"time"

	"coordd/cmd/coordd/internal/migrate"
	"coordd/internal/rdb"
)

func (f *follower) readSnapshot(h *history, phase string) io.Reader {
	f.enter(phase)
	return readMeter{io.NewSectionReader(h.snapshot, 0, math.MaxInt64), f.monitor}
}

func (f *follower) check(ctx context.Context, h *history, opts migrate.Options) (*migrate.Report, error) {
	report, err := migrate.Check(ctx, f.cfg.Target, f.readSnapshot(h, Checking), opts)
	if err != nil && f.history == nil {
		err = fmt.Errorf("%w\nnothing was written", err)
	}
	return report, err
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

// adopt replaces all imported data with the snapshot of h and starts on its stream.
func (f *follower) adopt(ctx context.Context, h *history) error {
	defer h.snapshot.Close()
	f.stopDecoder()
	opts := f.cfg.Options
	opts.Owned = func(db int, name string) bool {
		return db == migrate.LibraryDB && f.libraries[name] || f.owns(key{db, name})
	}
	if _, err := f.check(ctx, h, opts); err != nil {
		return err
	}
	inv, err := takeInventory(ctx, f.readSnapshot(h, Checking))
	if err != nil {
		return err
	}
	if err := f.prepareLoad(ctx, inv); err != nil {
		return err
	}
	report, err := migrate.Load(ctx, f.cfg.Target, f.readSnapshot(h, Loading), opts)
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
	f.enter(Following)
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
				f.libraries[name] = true
			}
		}
		return err
	})
}
