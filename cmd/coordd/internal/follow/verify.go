package follow

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"coordd/cmd/coordd/internal/remote"
	"coordd/commands"
)

const (
	maxExamples = 20
	// relativeTTLTolerance applies, in ms, to a source that has no PEXPIRETIME.
	relativeTTLTolerance = 1000
)

// Verification is the result of comparing both sides at cut-over.
type Verification struct {
	Equal       bool     `json:"equal"`
	Keys        int64    `json:"keys"`
	Functions   int      `json:"functions"`
	Differences int64    `json:"differences"`
	Examples    []string `json:"examples,omitempty"`
	SkippedKeys int      `json:"skipped_keys"`
	OtherKeys   int64    `json:"other_keys"` // in coordd, but not from this import
}

func (v *Verification) differs(subject any, how string) {
	if v.Differences++; len(v.Examples) < maxExamples {
		v.Examples = append(v.Examples, fmt.Sprintf("%v: %s", subject, how))
	}
}

// add includes the result of one shard. Every shard has the same function libraries.
func (v *Verification) add(shard *Verification) {
	v.Keys += shard.Keys
	v.Functions = max(v.Functions, shard.Functions)
	v.Differences += shard.Differences
	v.Examples = append(v.Examples, shard.Examples[:min(len(shard.Examples), maxExamples-len(v.Examples))]...)
	v.SkippedKeys += shard.SkippedKeys
	v.OtherKeys += shard.OtherKeys
}

// verify compares every imported key, every key of the source and the function libraries.
func (f *follower) verify(ctx context.Context) (*Verification, error) {
	v := &Verification{SkippedKeys: len(f.skipped)}
	r, err := f.source.do(ctx, "INFO", "keyspace")
	if err != nil {
		return nil, err
	}
	missed := map[key]bool{}
	for name := range remote.ParseInfo(r.Str) {
		err := scan(ctx, &f.source, int(integer(strings.TrimPrefix(name, "db"))), func(k key) {
			if f.owns(k) || f.skipped[k] {
				return
			}
			if k.inRange() {
				missed[k] = true
			} else {
				v.differs(k, "missing in coordd")
			}
		})
		if err != nil {
			return nil, err
		}
	}
	all := slices.AppendSeq(slices.Collect(maps.Keys(f.owned)), maps.Keys(missed))
	for rest := slices.Concat(f.bySlot(all)...); len(rest) > 0; {
		keys, err := f.fitSample(ctx, rest[:min(len(rest), sampleKeys)])
		if err != nil {
			return nil, err
		}
		rest = rest[len(keys):]
		if err := f.compareKeys(ctx, v, keys); err != nil {
			return nil, err
		}
	}
	for db := range commands.Databases {
		err := scan(ctx, &f.target, db, func(k key) {
			if f.covers(k) && !f.owns(k) && !missed[k] {
				v.OtherKeys++
			}
		})
		if err != nil {
			return nil, err
		}
	}
	return v, f.compareFunctions(ctx, v)
}

func (f *follower) compareKeys(ctx context.Context, v *Verification, keys []key) error {
	samples, err := f.sampleSource(ctx, keys)
	if err != nil {
		return err
	}
	var source []dump
	for _, s := range samples {
		source = append(source, s.dumps...)
	}
	target, now, err := f.dumpTarget(ctx, keysOf(source))
	if err != nil {
		return err
	}
	var tolerance int64
	if f.ttlCommand == "PTTL" {
		tolerance = relativeTTLTolerance
	}
	for i, d := range source {
		if d.exists() {
			v.Keys++
		}
		if how := difference(d, target[i], max(now, samples[len(samples)-1].now), tolerance); how != "" {
			v.differs(d.key, how)
		}
	}
	f.endOutage()
	f.monitor.update(func(s *Status) { s.VerifiedKeys = v.Keys })
	return nil
}

func (f *follower) compareFunctions(ctx context.Context, v *Verification) error {
	source, target, err := f.bothLibraries(ctx)
	if err != nil {
		return err
	}
	v.Functions = len(source)
	names := maps.Clone(f.libraries)
	for name := range source {
		names[name] = true
	}
	for name := range names {
		if source[name] != target[name] {
			v.differs("function library "+strconv.Quote(name), "code differs")
		}
	}
	return nil
}

func scan(ctx context.Context, c *conn, db int, visit func(key)) error {
	for cursor := "0"; ; {
		replies, err := c.all(ctx, []string{"SELECT", strconv.Itoa(db)}, []string{"SCAN", cursor, "COUNT", "1000"})
		if err != nil {
			return err
		}
		page := replies[1].Elems
		if len(page) != 2 {
			return replyError{"SCAN", "malformed reply"}
		}
		for _, name := range page[1].Elems {
			visit(key{db, name.Str})
		}
		if cursor = page[0].Str; cursor == "0" {
			return nil
		}
	}
}
