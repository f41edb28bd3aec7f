package follow

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"coordd/cmd/coordd/internal/remote"
	"coordd/internal/rdb"
	"coordd/resp"
	"coordd/ring"
)

// The limits of one transaction at the source.
const (
	sampleKeys  = 2048
	sampleBytes = 16 << 20
)

// dump is a key as one server holds it.
type dump struct {
	key
	kind     string // reply to TYPE
	payload  string // empty if the key is absent or DUMP refuses it
	deadline int64  // Unix ms; 0 for none
}

func (d dump) exists() bool { return d.kind != "none" }

func (d dump) decode() (rdb.Value, error) { return rdb.DecodeForImport(d.payload) }

func keysOf(dumps []dump) []key {
	keys := make([]key, len(dumps))
	for i, d := range dumps {
		keys[i] = d.key
	}
	return keys
}

// sample is the state of some keys at one point of the source's history.
type sample struct {
	dumps    []dump
	id       string
	offset   int64
	now      int64 // Unix ms
	detached bool  // the source is a replica that has lost its master
}

// requestDumps adds three commands per key and returns a parser for their replies.
// ttlCommand is PEXPIRETIME or PTTL.
func requestDumps(req *request, keys []key, ttlCommand string) func(replies []resp.Reply, now int64) []dump {
	first := make([]int, len(keys))
	for i, k := range keys {
		first[i] = req.add(k.db, ttlCommand, k.name)
		req.add(k.db, "DUMP", k.name)
		req.add(k.db, "TYPE", k.name) // last, in case the key expires in between
	}
	return func(replies []resp.Reply, now int64) []dump {
		dumps := make([]dump, len(keys))
		for i, k := range keys {
			ttl, payload, kind := replies[first[i]], replies[first[i]+1], replies[first[i]+2]
			d := dump{key: k, kind: kind.Str, deadline: max(ttl.Int, 0)}
			if d.exists() && !payload.IsError() {
				d.payload = payload.Str
			}
			if ttlCommand == "PTTL" && ttl.Int >= 0 {
				d.deadline += now
			}
			dumps[i] = d
		}
		return dumps
	}
}

// fitSample returns as many of keys as one sample can hold, at least one. The source
// blocks for a sample and buffers all of it.
func (f *follower) fitSample(ctx context.Context, keys []key) ([]key, error) {
	var req request
	sizes := make([]int, len(keys))
	for i, k := range keys {
		sizes[i] = req.add(k.db, "MEMORY", "USAGE", k.name)
	}
	replies, err := f.source.pipeline(ctx, req.commands) // a refusal counts as size 0
	if err != nil {
		return nil, err
	}
	var total int64
	for i, reply := range sizes {
		if total += replies[reply].Int; total > sampleBytes && i > 0 {
			return keys[:i], nil
		}
	}
	return keys, nil
}

// bySlot splits keys into the groups that one transaction at the source may read. There is
// always at least one.
func (f *follower) bySlot(keys []key) [][]key {
	if f.shard == nil || len(keys) == 0 {
		return [][]key{keys}
	}
	groups := map[uint16][]key{}
	for _, k := range keys {
		slot := ring.SlotOf(k.name)
		groups[slot] = append(groups[slot], k)
	}
	return slices.Collect(maps.Values(groups))
}

// requestSample returns a transaction that reads keys and the replication offset, and a parser
// for the reply to its EXEC.
func (f *follower) requestSample(keys []key) ([][]string, func([]resp.Reply) (*sample, error)) {
	var req request
	clock := req.add(0, "TIME")
	parse := requestDumps(&req, keys, f.ttlCommand)
	position := req.add(req.db, "INFO", "replication")
	return req.transaction(), func(replies []resp.Reply) (*sample, error) {
		if len(replies) != len(req.commands) {
			return nil, fmt.Errorf("%w: wrong number of replies to EXEC", errProtocol)
		}
		info, now := remote.ParseInfo(replies[position].Str), unixMillis(replies[clock])
		return &sample{
			dumps: parse(replies, now), id: info["master_replid"], offset: integer(info["master_repl_offset"]),
			now: now, detached: info["master_link_status"] == "down",
		}, nil
	}
}

// sampleSource reads keys in one round trip. It returns at least one sample: a Redis Cluster
// needs one for each slot.
func (f *follower) sampleSource(ctx context.Context, keys []key) ([]*sample, error) {
	var (
		commands [][]string
		ends     []int
		parsers  []func([]resp.Reply) (*sample, error)
	)
	for _, group := range f.bySlot(keys) {
		transaction, parse := f.requestSample(group)
		commands = append(commands, transaction...)
		ends, parsers = append(ends, len(commands)-1), append(parsers, parse)
	}
	replies, err := f.source.all(ctx, commands...)
	if err != nil {
		if reply, ok := errors.AsType[replyError](err); ok && strings.HasPrefix(reply.text, "ASK ") {
			return nil, errResharding
		}
		f.source.close() // after MOVED, the next connection goes to the new master
		return nil, err
	}
	samples := make([]*sample, len(parsers))
	for i, parse := range parsers {
		if samples[i], err = parse(replies[ends[i]].Elems); err != nil {
			return nil, err
		}
		if s := samples[i]; f.history != nil && (s.id != f.history.id.Load() || s.offset < f.applied) {
			// One of the two connections predates a failover.
			f.source.close()
			if f.link.current.Load() == f.history {
				f.link.reconnect()
			}
			return nil, networkError{errors.New("its replication ID has changed")}
		}
	}
	return samples, nil
}

// dumpTarget reads keys from coordd and returns them with its time.
func (f *follower) dumpTarget(ctx context.Context, keys []key) (dumps []dump, now int64, err error) {
	var req request
	parse := requestDumps(&req, keys, "PEXPIRETIME")
	clock := req.add(req.db, "TIME")
	err = f.retry(ctx, "coordd", func() error {
		replies, err := f.target.pipeline(ctx, req.commands)
		if err != nil {
			return err
		}
		for i, r := range replies {
			// DUMP refuses locks and the like, which then count as different.
			if err := (replyError{req.commands[i][0], r.Str}); r.IsError() && (err.command != "DUMP" || temporary(err)) {
				return err
			}
		}
		now = unixMillis(replies[clock])
		dumps = parse(replies, now)
		return nil
	})
	return dumps, now, err
}
