package admin

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"coordd/commands/core"
	"coordd/commands/transcript"
	"coordd/internal/features"
	"coordd/resp"
)

// differences are all there may be between COMMAND here and in Redis 7.4: "+x"
// is said here only, "-x" there only. Rows that Redis has not at all are coordd's
// own.
var differences = []difference{
	{"auth hello quit reset shutdown", "-allow_busy", "no script keeps a node busy"},
	{"bgrewriteaof bgsave save", "-no_async_loading", "nothing is ever loaded beside serving"},
	{"mset", "-tip request_policy:multi_shard", "what is promised to be atomic is not split"},
	{"mset", "-tip response_policy:all_succeeded", "the same"},
	{"object|help xgroup|help xinfo|help", "+readonly", "a row with a data handler is a read or a write"},
	{"persist pttl ttl", "arity -2 not 2", "a member may be named, as in KeyDB"},
	{"swapdb", "+tip request_policy:all_shards", "every group swaps its part of the databases"},
	{"swapdb", "+tip response_policy:all_succeeded", "the same"},
	{"hexpire hexpireat hpexpire hpexpireat", "-denyoom", "as in Redis 8, a TTL can be set when memory is full"},
	{"hpttl httl", "+tip nondeterministic_output", "as in Redis 8"},
	{"wait waitaof", "-blocking", "they wait only briefly, and cannot be unblocked"},
	{"wait waitaof", "-@blocking", "the same"},
	{"waitaof", "+noscript", "nodes differ in what they know of each other"},
}

type difference struct{ commands, difference, why string }

// Every row must look to a client as Redis's does, but for what the table
// above explains; and the table must not explain what is not so.
func TestCommandRowsAgainstRedis(t *testing.T) {
	redis, ok := transcript.RedisClient(t)
	if !ok {
		return
	}
	if transcript.OldRedis() {
		t.Skip("needs Redis 7.4")
	}
	expected := map[string]bool{}
	for _, d := range differences {
		for _, name := range strings.Fields(d.commands) {
			expected[name+" "+d.difference] = true
		}
	}
	table := newRig(t).OwnTable()
	for _, s := range table.All() {
		for _, spec := range append([]*core.Spec{s}, table.Subs(s.Name)...) {
			theirs, err := redis.Do("COMMAND", "INFO", spec.Name)
			if err != nil || len(theirs.Elems) != 1 {
				t.Fatalf("COMMAND INFO %s: %v %v", spec.Name, theirs, err)
			}
			if (spec.Since == "coordd" || spec.FeatureVersion() >= features.V2) && theirs.Elems[0].Kind == resp.NullKind {
				continue
			}
			for _, d := range compareRows(row(table, spec), theirs.Elems[0]) {
				if key := spec.Name + " " + d; !expected[key] {
					t.Errorf("%s: %s", spec.Name, d)
				} else {
					delete(expected, key)
				}
			}
		}
	}
	for key := range expected {
		t.Errorf("%s: is explained, but is not so", key)
	}
}

// compareRows lists what two rows of COMMAND do not share.
func compareRows(ours, theirs resp.Reply) []string {
	if theirs.Kind == resp.NullKind || theirs.Kind == resp.NullArrayKind {
		return []string{"+row"}
	}
	var out []string
	for i, field := range []string{"name", "arity", "", "first", "last", "step"} {
		if a, b := ours.Elems[i], theirs.Elems[i]; field != "" && (a.Int != b.Int || a.Str != b.Str) {
			out = append(out, fmt.Sprintf("%s %d not %d", field, a.Int, b.Int))
		}
	}
	for i, prefix := range map[int]string{2: "", 6: "", 7: "tip "} {
		a, b := texts(ours.Elems[i]), texts(theirs.Elems[i])
		for _, x := range a {
			if !slices.Contains(b, x) {
				out = append(out, "+"+prefix+x)
			}
		}
		for _, x := range b {
			if !slices.Contains(a, x) {
				out = append(out, "-"+prefix+x)
			}
		}
	}
	return out
}

func texts(r resp.Reply) []string {
	out := make([]string, len(r.Elems))
	for i, e := range r.Elems {
		out[i] = e.Str
	}
	return out
}
