package follow

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// op is a command with at least one key, the first of which is in the selected database.
type op struct {
	args   []string
	keys   []key
	recopy bool // copy the keys instead of replaying the command
}

// String names the command and its first key in messages.
func (o op) String() string {
	if len(o.keys) == 0 {
		return o.args[0]
	}
	return fmt.Sprintf("%.40s of %v", o.args[0], o.keys[0])
}

func deleteOp(k key) op { return op{args: []string{"DEL", k.name}, keys: []key{k}} }

// overwrites reports whether the result is independent of the key's previous state.
func (o op) overwrites() bool {
	switch o.args[0] {
	case "DEL":
		return true
	case "SET":
		return len(o.args) == 3 || len(o.args) == 5 && strings.EqualFold(o.args[3], "PXAT")
	}
	return false
}

// mayBeExpiry reports whether the source also sends the command when a TTL passes.
func (o op) mayBeExpiry() bool { return o.args[0] == "DEL" || o.args[0] == "HDEL" }

// translate queues the operations for one command of the stream.
func (f *follower) translate(ctx context.Context, args []string) error {
	switch name := args[0]; {
	case name == "PING", name == "REPLCONF", name == "PFCOUNT", name == "SCRIPT":
		return nil // no data changes; PFCOUNT only caches its result
	case name == "SELECT" && len(args) == 2:
		f.db = int(integer(args[1]))
		return nil
	case name == "PUBLISH", name == "SPUBLISH":
		if !slices.Contains(args, "__sentinel__:hello") {
			f.noticeOnce("PUBLISH", "pub/sub messages are not forwarded to coordd")
		}
		return nil
	}
	f.monitor.update(func(s *Status) { s.Commands++ })
	switch name := args[0]; {
	case name == "RESTORE-ASKING" && f.shard != nil: // how MIGRATE delivers a key
		return errResharding
	case name == "FUNCTION":
		f.countWrite(op{args: args})
		f.functionsStale = true
	case name == "FLUSHALL", name == "FLUSHDB", name == "SWAPDB" && len(args) == 3:
		f.countWrite(op{args: args})
		return f.applyToDatabases(ctx, args)
	case name == "DEL", name == "UNLINK":
		for _, name := range args[1:] {
			f.queue = append(f.queue, deleteOp(key{f.db, name}))
		}
	case (name == "MSET" || name == "MSETNX") && len(args)%2 == 1: // MSETNX is only sent if it succeeded
		for pair := range slices.Chunk(args[1:], 2) {
			f.queue = append(f.queue, op{args: []string{"SET", pair[0], pair[1]}, keys: []key{{f.db, pair[0]}}})
		}
	default:
		o, err := f.keyedOp(ctx, args)
		if err != nil {
			return fmt.Errorf("cannot apply %.40s from the source: %w", name, err)
		}
		f.queue = append(f.queue, o)
	}
	return nil
}

func (f *follower) keyedOp(ctx context.Context, args []string) (op, error) {
	o := op{args: args}
	if spec, _ := f.table.Resolve(args); spec != nil {
		for i := range spec.Keys.In(args) {
			o.keys = append(o.keys, key{f.db, args[i]})
		}
	}
	if len(o.keys) == 0 {
		return f.unknownOp(ctx, args)
	}
	switch args[0] {
	case "MOVE":
		o.keys = append(o.keys, key{int(integer(args[2])), args[1]})
	case "COPY":
		for i := 3; i+1 < len(args); i++ {
			if strings.EqualFold(args[i], "DB") {
				o.keys[1].db = int(integer(args[i+1]))
			}
		}
	case "SET": // Redis 5 and 6 send relative TTLs, which the lag would lengthen
		o.recopy = indexOption(args[3:], "EX", "PX", "EXAT") >= 0
	case "HSETEX":
		o.recopy = indexOption(args[2:], "EX", "PX", "EXAT") >= 0
	case "SETEX", "PSETEX", "EXPIRE", "PEXPIRE", "EXPIREAT", "GETEX", "MSETEX", "INCREX", "RESTORE",
		"HEXPIRE", "HPEXPIRE", "HEXPIREAT", "HGETEX":
		o.recopy = true // keyset.track cannot tell their deadlines
	case "SORT", "GEORADIUS", "GEORADIUSBYMEMBER", "GEOSEARCHSTORE":
		o.recopy = true // the result depends on undeclared keys or on the source's C library
	}
	return o, nil
}

// unknownOp handles scripts and commands that coordd lacks by asking the source for their keys.
func (f *follower) unknownOp(ctx context.Context, args []string) (op, error) {
	o := op{args: args, recopy: true}
	err := f.retry(ctx, "the source", func() error {
		r, err := f.source.do(ctx, append([]string{"COMMAND", "GETKEYS"}, args...)...)
		for _, name := range r.Elems {
			o.keys = append(o.keys, key{f.db, name.Str})
		}
		return err
	})
	if err != nil {
		return o, err
	}
	if len(o.keys) == 0 {
		return o, replyError{"COMMAND GETKEYS", "it declares no keys"}
	}
	f.noticeOnce(args[0], fmt.Sprintf("%.40s cannot be replayed: copying its keys from the source instead", args[0]))
	return o, nil
}

// applyToDatabases applies FLUSHALL, FLUSHDB or SWAPDB to the imported keys only.
func (f *follower) applyToDatabases(ctx context.Context, args []string) error {
	if err := f.flush(ctx); err != nil {
		return err
	}
	known := slices.AppendSeq(slices.Collect(maps.Keys(f.owned)), maps.Keys(f.skipped))
	if args[0] != "SWAPDB" {
		return f.deleteKeys(ctx, slices.DeleteFunc(known, func(k key) bool { return args[0] == "FLUSHDB" && k.db != f.db }))
	}
	a, b := int(integer(args[1])), int(integer(args[2]))
	for _, k := range slices.AppendSeq(known, maps.Keys(f.stale)) {
		if k.db == a || k.db == b {
			f.markStale(key{a, k.name}, key{b, k.name})
		}
	}
	return nil
}

func (f *follower) deleteKeys(ctx context.Context, keys []key) error {
	for chunk := range slices.Chunk(keys, batchCommands) {
		for _, k := range chunk {
			f.queue = append(f.queue, deleteOp(k))
		}
		if err := f.flush(ctx); err != nil {
			return err
		}
	}
	return nil
}
