package follow

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"

	"coordd/cmd/coordd/internal/migrate"
)

// Config describes an import. The callbacks are required and never run concurrently.
type Config struct {
	Source  Source
	Target  migrate.Dialer
	Options migrate.Options
	Status  func(Status) // called several times a second
	Notice  func(string)

	// The rest applies only to Follow.

	// CutOver is set to begin the cut-over, and may be cleared to cancel it. Follow clears
	// it when it finds that the source is still being written.
	CutOver *atomic.Bool
	Journal string // file in which to list the imported keys; "" for none
	Resume  bool   // take over the keys that Journal lists
}

// importer takes one follower per shard through the steps of an import. All of them finish
// a step before any begins the next.
type importer struct {
	cfg       Config
	once      bool // copy only a snapshot
	display   *display
	followers []*follower
	workers   sync.WaitGroup // they stop when fail is called
	fail      context.CancelCauseFunc
}

// Copy imports one snapshot of the source or, with dryRun, only checks it.
func Copy(ctx context.Context, cfg Config, dryRun bool) (*migrate.Report, error) {
	ctx, im := newImporter(ctx, cfg, true)
	defer im.close()
	if err := im.start(ctx, nil); err != nil {
		return nil, err
	}
	reports := make([]*migrate.Report, len(im.followers))
	err := im.each(ctx, func(i int, f *follower) (err error) {
		if err = f.awaitSnapshot(ctx); err == nil {
			reports[i], err = f.check(ctx, cfg.Options)
		}
		return err
	})
	if err == nil {
		err = migrate.CheckShards(reports, cfg.Options)
	}
	if err == nil { // a key that moved between two snapshots could be in neither
		err = im.each(ctx, func(_ int, f *follower) error {
			f.source.close() // it may have been idle for longer than the source allows
			return f.checkSlots(ctx)
		})
	}
	if err != nil {
		err = fmt.Errorf("%w\nnothing was written", err)
	} else if !dryRun {
		err = im.each(ctx, func(i int, f *follower) (err error) {
			reports[i], err = migrate.Load(ctx, cfg.Target, f.readSnapshot(Loading), cfg.Options)
			return err
		})
	}
	return migrate.Sum(reports), err
}

// Follow imports a snapshot and all later writes until cfg.CutOver is set. It then catches
// up and compares both sides. If the source was written meanwhile, it goes on following.
func Follow(ctx context.Context, cfg Config) (v *Verification, err error) {
	ctx, im := newImporter(ctx, cfg, false)
	j, earlier, err := im.openJournal()
	defer func() {
		im.close()
		j.close(v != nil && v.Equal)
	}()
	if err == nil {
		err = im.start(ctx, j)
	}
	if err == nil {
		err = im.loadSnapshots(ctx, j, earlier)
	}
	for err == nil && v == nil {
		if err = im.followUntilCutOver(ctx); err == nil {
			v, err = im.cutOver(ctx)
		}
	}
	return v, err
}

func newImporter(ctx context.Context, cfg Config, once bool) (context.Context, *importer) {
	ctx, fail := context.WithCancelCause(ctx)
	return ctx, &importer{cfg: cfg, once: once, fail: fail, display: &display{onStatus: cfg.Status, onNotice: cfg.Notice}}
}

func (im *importer) close() {
	im.fail(nil) // also closes all connections
	im.workers.Wait()
	for _, f := range im.followers {
		f.dropSnapshot()
	}
}

// openJournal also returns the keys to take over from an earlier run.
func (im *importer) openJournal() (j *journal, earlier map[key]bool, err error) {
	if im.cfg.Journal == "" {
		return nil, nil, nil
	}
	warn := func(err error) {
		im.display.notice(fmt.Sprintf("cannot record the imported keys, so --resume may not work (XDG_STATE_HOME chooses the directory): %v", err))
	}
	switch j, err = openJournal(im.cfg.Journal, warn); {
	case err != nil && !im.cfg.Resume && !errors.Is(err, errRunning):
		warn(err)
		return nil, nil, nil
	case err != nil || !im.cfg.Resume:
		return j, nil, err
	case !j.exists():
		im.display.notice("found no unfinished import with this --from and --addr: starting a new one")
		return j, nil, nil
	}
	earlier, err = j.read()
	return j, earlier, err
}

// start checks both sides, and only then asks each shard for a snapshot.
func (im *importer) start(ctx context.Context, j *journal) error {
	cluster, err := im.discover(ctx)
	if err != nil {
		return err
	}
	if cluster == nil {
		im.followers = []*follower{im.newFollower(im.cfg.Source.dial, nil, j)}
	} else {
		im.display.notice(fmt.Sprintf("the source is a Redis Cluster: importing all shards (%d)", len(cluster.shards)))
		for _, s := range cluster.shards {
			im.followers = append(im.followers, im.newFollower(cluster.dialer(s), &s, j))
		}
	}
	if err := im.each(ctx, func(_ int, f *follower) error { return f.preflight(ctx) }); err != nil {
		return err
	}
	for _, f := range im.followers {
		f.startLink(ctx)
	}
	return nil
}

// each runs a step on all shards at once. The first failure ends the import.
func (im *importer) each(ctx context.Context, step func(i int, f *follower) error) error {
	var running sync.WaitGroup
	for i, f := range im.followers {
		running.Go(func() {
			if err := step(i, f); err != nil {
				f.fail(err)
			}
		})
	}
	running.Wait()
	return context.Cause(ctx)
}

// loadSnapshots writes nothing unless the snapshots of all shards pass the check.
func (im *importer) loadSnapshots(ctx context.Context, j *journal, earlier map[key]bool) error {
	err := im.each(ctx, func(_ int, f *follower) error {
		f.takeOver(earlier)
		if err := f.awaitSnapshot(ctx); err != nil {
			return err
		}
		return f.checkSnapshot(ctx)
	})
	if err != nil && j.exists() && !im.cfg.Resume {
		return fmt.Errorf("%w\nnothing was written; an earlier run of this import did not finish, and --resume continues it", err)
	}
	if err != nil {
		return fmt.Errorf("%w\nnothing was written", err)
	}
	j.start(earlier)
	return im.each(ctx, func(_ int, f *follower) error { return f.loadSnapshot(ctx) })
}

func (im *importer) followUntilCutOver(ctx context.Context) error {
	var requested atomic.Bool // stays set, so that all shards stop even if the request is withdrawn
	return im.each(ctx, func(_ int, f *follower) (err error) {
		for f.enter(Following); err == nil && !requested.Load(); {
			if f.cuttingOver() {
				requested.Store(true)
			} else {
				err = f.step(ctx, noLimit)
			}
		}
		return err
	})
}

// cutOver returns nil if the import has to go on following. Every shard is watched for
// writes until the last one has been compared.
func (im *importer) cutOver(ctx context.Context) (*Verification, error) {
	results := make([]comparison, len(im.followers))
	err := im.each(ctx, func(i int, f *follower) (err error) {
		results[i], err = f.compare(ctx)
		return err
	})
	if err == nil {
		err = im.each(ctx, func(_ int, f *follower) error { return f.drainShard(ctx) })
	}
	if err != nil {
		return nil, err
	}
	total, writes, example, resynced := &Verification{}, int64(0), "", false
	for i, f := range im.followers {
		total.add(results[i].Verification)
		if n := f.writes - results[i].writes; n > 0 {
			writes, example = writes+n, f.lastWrite.String()
		}
		resynced = resynced || f.history != results[i].history
		f.endOutage()
	}
	switch {
	case resynced || !im.cfg.CutOver.Load():
		return nil, nil
	case writes > 0:
		im.cfg.CutOver.Store(false)
		im.display.cutOverFailed(fmt.Sprintf("not cut over: the source is still being written (writes: %d, such as %s); following again", writes, example))
		return nil, nil
	}
	total.Equal = total.Differences == 0
	return total, nil
}
