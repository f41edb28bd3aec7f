package admin

import (
	"strings"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/commands/trait"
	"coordd/internal/resputil"
	"coordd/resp"
)

// word is what COMMAND says for a flag of a Spec.
type word struct {
	flag core.Flags
	text string
}

// flagWords are in the order in which Redis shows them.
var flagWords = [...]word{
	{core.Write, "write"},
	{core.Read, "readonly"},
	{core.DenyOOM, "denyoom"},
	{core.Admin, "admin"},
	{core.PubSub, "pubsub"},
	{core.NoScript, "noscript"},
	{core.Blocking, "blocking"},
	{core.Loading, "loading"},
	{core.Stale, "stale"},
	{core.Fast, "fast"},
	{core.NoAuth, "no_auth"},
	{core.NoMulti, "no_multi"},
	{core.Movable, "movablekeys"},
}

// tipWords are the tips for clients of a cluster.
var tipWords = [...]word{
	{core.NonDeterministic, "nondeterministic_output"},
	{core.NonDeterministicOrder, "nondeterministic_output_order"},
	{core.MultiShard, "request_policy:multi_shard"},
	{core.AllShards, "request_policy:all_shards"},
	{core.AggSum, "response_policy:agg_sum"},
	{core.AggLogicalAnd, "response_policy:agg_logical_and"},
	{core.AllSucceeded, "response_policy:all_succeeded"},
}

// tipsByHand are policies that no flag speaks of: the session has code for
// each of these commands, or a client should not need them.
var tipsByHand = map[string][]string{
	"scan":      {"request_policy:special", "response_policy:special"},
	"randomkey": {"response_policy:special"},
	"info":      {"response_policy:special"},
	"wait":      {"response_policy:agg_min"},
	"waitaof":   {"response_policy:agg_min"},

	"client|setinfo": {"request_policy:all_nodes", "response_policy:all_succeeded"}, "client|setname": {"request_policy:all_nodes", "response_policy:all_succeeded"},

	"memory|doctor": {"response_policy:special"}, "memory|malloc-stats": {"response_policy:special"}, "memory|stats": {"response_policy:special"},
}

func words(list []word, flags core.Flags) []string {
	var out []string
	for _, w := range list {
		if flags&w.flag != 0 {
			out = append(out, w.text)
		}
	}
	return out
}

// row is a command as COMMAND shows it: ten elements, the last of which holds
// the rows of its subcommands.
func row(t *commands.Table, s *core.Spec) resp.Reply {
	cats := t.Categories(s)
	for i := range cats {
		cats[i] = "@" + cats[i]
	}
	subs := resp.Set() // Redis's word for none
	if list := t.Subs(s.Name); len(list) > 0 {
		subs = resp.Array()
		for _, sub := range list {
			subs.Elems = append(subs.Elems, row(t, sub))
		}
	}
	keys, flags := s.Keys, s.Shown()
	if s.Is(trait.Keyless) {
		// redis-py's RedisCluster sends a command that it does not know only if it finds a key.
		// Any node serves this one, so any argument will do.
		keys, flags = core.Keys{First: 2, Last: 2, Step: 1}, flags&^core.Movable
	}
	return resp.Array(
		resp.Bulk(s.Name),
		resp.Int(int64(s.Arity)),
		resp.Set(simples(words(flagWords[:], flags))...),
		resp.Int(int64(keys.First)), resp.Int(int64(keys.Last)), resp.Int(int64(keys.Step)),
		resp.Set(simples(cats)...),
		resp.Set(resputil.Bulks(append(words(tipWords[:], s.Flags), tipsByHand[s.Name]...))...),
		resp.Set(keySpecs(s)...),
		subs,
	)
}

func keyFlags(flags string) resp.Reply { return resp.Set(simples(strings.Fields(flags))...) }

// keySpecs renders the key specifications of a command.
func keySpecs(s *core.Spec) []resp.Reply {
	step := func(kind string, spec ...resp.Reply) resp.Reply {
		return resp.Map(resp.Bulk("type"), resp.Bulk(kind), resp.Bulk("spec"), resp.Map(spec...))
	}
	var specs []resp.Reply
	for _, k := range s.KeySpecs() {
		index, keyStep := resp.Int(int64(k.Index)), resp.Int(int64(k.Step))
		begin := step("index", resp.Bulk("index"), index)
		find := step("range", resp.Bulk("lastkey"), resp.Int(int64(k.Last)), resp.Bulk("keystep"), keyStep, resp.Bulk("limit"), resp.Int(int64(k.Limit)))
		switch {
		case k.Index == 0:
			begin, find = step("unknown"), step("unknown")
		case k.Keyword != "":
			begin = step("keyword", resp.Bulk("keyword"), resp.Bulk(k.Keyword), resp.Bulk("startfrom"), index)
		case k.Counted:
			find = step("keynum", resp.Bulk("keynumidx"), resp.Int(0), resp.Bulk("firstkey"), resp.Int(1), resp.Bulk("keystep"), keyStep)
		}
		specs = append(specs, resp.Map(resp.Bulk("flags"), keyFlags(k.Flags), resp.Bulk("begin_search"), begin, resp.Bulk("find_keys"), find))
	}
	return specs
}
