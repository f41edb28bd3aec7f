package follow

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"coordd/cmd/coordd/internal/migrate"
	"coordd/internal/rdb"
)

// sampleRest times the duration of a sample passes before the next, which limits
// the load on the source.
const sampleRest = 3

// recopy writes the pending samples that the stream has reached, or takes the next ones.
func (f *follower) recopy(ctx context.Context) error {
	if len(f.pending) > 0 && f.pending[0].id != f.history.id.Load() {
		f.pending = nil // a failover may have discarded writes that it shows
	}
	if len(f.pending) == 0 && (len(f.stale) > 0 || f.functionsStale) && time.Now().After(f.nextSample) {
		if err := f.sampleStale(ctx); temporary(err) {
			f.nextSample = time.Now().Add(retryDelay)
			return f.waitingFor("the source", err)
		} else if err != nil {
			return fmt.Errorf("copying from the source: %w", err)
		}
	}
	var dumps []dump
	for ; len(f.pending) > 0 && f.applied >= f.pending[0].offset; f.pending = f.pending[1:] {
		dumps = append(dumps, f.pending[0].dumps...)
	}
	if len(dumps) == 0 {
		return nil
	}
	return f.writeDumps(ctx, dumps)
}

func (f *follower) sampleStale(ctx context.Context) (err error) {
	if f.functionsStale {
		if err := f.copyFunctions(ctx); err != nil {
			return err
		}
	}
	var keys []key
	for k := range f.stale {
		if keys = append(keys, k); len(keys) == sampleKeys {
			break
		}
	}
	if keys, err = f.fitSample(ctx, keys); err != nil {
		return err
	}
	for _, k := range keys {
		f.stale[k] = false
	}
	began := time.Now()
	f.pending, err = f.sampleSource(ctx, keys)
	f.nextSample = time.Now().Add(min(sampleRest*time.Since(began), time.Second))
	return err
}

// replacement is the new state of a key. A nil value deletes it.
type replacement struct {
	dump
	value *rdb.Value
}

func (f *follower) writeDumps(ctx context.Context, dumps []dump) error {
	foreign, err := f.foreignKeys(ctx, keysOf(dumps))
	if err != nil {
		return err
	}
	byGroup := map[int][]replacement{}
	for _, d := range dumps {
		value, err := f.importable(d)
		switch {
		case err != nil:
			return err
		case value == nil && !f.owns(d.key):
			f.copied(replacement{dump: d})
			continue
		case foreign[d.key] && !f.cfg.Options.Replace:
			return fmt.Errorf("the source wrote %v, which already exists in coordd; --replace overwrites such keys", d.key)
		case value != nil:
			f.own(d.key, expiry{d.deadline, earliest(value.Deadlines...)})
		}
		group := f.layout.group(d.name)
		byGroup[group] = append(byGroup[group], replacement{d, value})
	}
	for group, list := range byGroup {
		if err := f.replace(ctx, group, list); err != nil && !errors.Is(err, errUncertain) {
			return err
		}
	}
	return nil
}

// importable returns the value of d, or nil if it is absent or to be skipped.
func (f *follower) importable(d dump) (*rdb.Value, error) {
	delete(f.skipped, d.key)
	if !d.exists() {
		return nil, nil
	}
	v, err := d.decode()
	warning := rdb.PayloadWarning(d.payload)
	if err == nil && d.inRange() {
		if warning != "" { // the snapshot may have had none: Valkey sends it in the version that we ask for
			f.noticeOnce("newer payload", warning)
		}
		return &v, nil
	}
	kind, fix := "type "+d.kind, "--skip-unsupported leaves such keys out"
	if err != nil && warning != "" {
		kind, fix = kind+"; "+err.Error(), fix+", and a newer coordd may read them"
	}
	if !f.cfg.Options.SkipUnsupported {
		return nil, fmt.Errorf("the source wrote %v (%s), which coordd cannot hold; %s", d.key, kind, fix)
	}
	f.skipped[d.key] = true
	f.noticeOnce("skip "+kind, fmt.Sprintf("skipping %v (%s) and others like it", d.key, kind))
	return nil, nil
}

// replace writes keys of one group. After errUncertain the unwritten ones are still stale.
func (f *follower) replace(ctx context.Context, group int, list []replacement) error {
	for len(list) > 0 {
		var req request
		var results []int
		for size := 0; len(results) < len(list); {
			r := list[len(results)]
			args := []string{"DEL", r.name}
			if r.value != nil {
				payload := string(rdb.Append(nil, r.value))
				args = []string{"RESTORE", r.name, strconv.FormatInt(r.deadline, 10), payload, "REPLACE", "ABSTTL"}
				size += len(payload)
			}
			if size > batchBytes && len(results) > 0 {
				break
			}
			results = append(results, req.add(r.db, args...))
		}
		replies, refusal := f.transact(ctx, group, &req)
		if refusal != nil && !errors.As(refusal, new(replyError)) {
			return refusal
		}
		for i, r := range list[:len(results)] {
			err := refusal
			if r.value != nil && (refusal != nil || replies[results[i]].IsError()) {
				// The loader writes a large value in pieces, or fails with the reason.
				err = migrate.Store(ctx, f.cfg.Target, r.db, r.name, r.value, r.deadline)
			}
			if err != nil {
				return fmt.Errorf("writing %v: %w", r.key, err)
			}
			f.copied(r)
		}
		list = list[len(results):]
	}
	return nil
}

func (f *follower) copied(r replacement) {
	if r.value == nil {
		f.disown(r.key)
	}
	if again := f.stale[r.key]; !again {
		delete(f.stale, r.key)
	}
	f.monitor.update(func(s *Status) { s.RecopiedKeys++ })
}
