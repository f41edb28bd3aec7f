package stats

import (
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/commands/trait"
	"coordd/frontend/crossgroup"
	"coordd/frontend/session/internal/routing"
	"coordd/frontend/session/internal/txn"
	"coordd/ring"
)

// CrossSlotCount counts the calls of a command that were accepted only because their
// slots were in one group. After resharding they may fail.
type CrossSlotCount struct {
	Command string // "exec" for transactions
	Count   uint64
	// Keys is an example, shortened if it is long. It is empty if the calls only used
	// the whole keyspace.
	Keys [2]string
}

// Values of CrossSlotCount.Command that are not commands.
const (
	// UndeclaredKeys counts scripts where they are applied, and so on connections of every kind.
	UndeclaredKeys = "script with undeclared keys"
	// StrictScripts counts all scripts of strict connections. Only
	// those can fail because of undeclared keys.
	StrictScripts = "script of a strict connection"

	wholeKeyspace = "script with a keyspace-wide command"
)

// CrossSlot holds the counts of a node. It is safe for concurrent use. A strict connection is
// one that keeps Redis Cluster's CROSSSLOT.
type CrossSlot struct {
	table  *commands.Table
	byName func() map[string]*crossSlotRow // built on first use, and never changed
}

type crossSlotRow struct {
	keys    core.KeySpec // of a command that has only one
	calls   atomic.Uint64
	example atomic.Pointer[[2]string]
}

// NewCrossSlot returns zero counts for the commands of a table.
func NewCrossSlot(table *commands.Table) *CrossSlot {
	return &CrossSlot{table, sync.OnceValue(func() map[string]*crossSlotRow { return crossSlotRows(table) })}
}

func crossSlotRows(table *commands.Table) map[string]*crossSlotRow {
	rows := map[string]*crossSlotRow{UndeclaredKeys: {}, StrictScripts: {}, wholeKeyspace: {}}
	for _, container := range table.All() {
		for _, spec := range append([]*core.Spec{container}, table.Subs(container.Name)...) {
			rows[spec.Name] = new(crossSlotRow)
			if keys := spec.KeySpecs(); len(keys) == 1 {
				rows[spec.Name].keys = keys[0]
			}
		}
	}
	return rows
}

// Counts returns the counts that are not zero, sorted by command.
func (c *CrossSlot) Counts() (counts []CrossSlotCount) {
	for name, row := range c.byName() {
		count := CrossSlotCount{Command: name, Count: row.calls.Load()}
		if keys := row.example.Load(); keys != nil {
			count.Keys = *keys
		}
		if count.Count > 0 {
			counts = append(counts, count)
		}
	}
	slices.SortFunc(counts, func(a, b CrossSlotCount) int { return strings.Compare(a.Command, b.Command) })
	return counts
}

// Undeclared counts a script that used keys which a session cannot see, or without an example
// the whole keyspace.
func (c *CrossSlot) Undeclared(example [2]string) {
	if example == [2]string{} {
		c.byName()[wholeKeyspace].count(&keyPair{})
	} else {
		c.byName()[UndeclaredKeys].count(&keyPair{example, len(example)})
	}
}

// Command counts a command if it depends on two slots being in one group.
func (c *CrossSlot) Command(spec *core.Spec, args []string, strict bool) {
	c.countScript(spec, args, strict)
	if spec.Keys.Find == nil && spec.Keys.First == spec.Keys.Last || spec.Flags&(core.MultiShard|core.NotKeys) != 0 || !strict {
		return
	}
	var pair keyPair
	if c.addKeys(&pair, spec, args); pair.found() {
		c.byName()[spec.Name].count(&pair)
	}
}

// Transaction is Command for a transaction.
func (c *CrossSlot) Transaction(t *txn.Transaction, strict bool) {
	wide, mayFail := false, false
	for _, q := range t.Queue {
		c.countScript(q.Spec, q.Args, strict)
		wide = wide || routing.SpansGroups(q.Spec)
		mayFail = mayFail || wide || q.Spec.Is(trait.Lease) && !q.Spec.Is(trait.LeaseDo)
	}
	if !mayFail && !strict {
		return
	}
	var pair keyPair
	for _, w := range t.Watched {
		pair.add(w.Key)
	}
	for _, q := range t.Queue {
		c.addKeys(&pair, q.Spec, q.Args)
	}
	if (wide || pair.found()) && (strict || c.cannotCross(t)) {
		c.byName()["exec"].count(&pair)
	}
}

func (c *CrossSlot) cannotCross(t *txn.Transaction) bool {
	var calls []commands.Call
	for _, q := range t.Queue {
		if routing.VisitsGroups(q.Spec) {
			return true
		}
		if q.Spec.Data != nil && q.Denied == "" {
			calls = append(calls, commands.Call{Args: q.Args})
		}
	}
	return crossgroup.MayRefuse(c.table, calls)
}

func (c *CrossSlot) countScript(spec *core.Spec, args []string, strict bool) {
	if strict && c.table.RunsProgram(spec, args) {
		c.byName()[StrictScripts].calls.Add(1)
	}
}

// addKeys adds the keys of a command. It avoids Keys.Find for frequent commands, because that allocates.
func (c *CrossSlot) addKeys(p *keyPair, spec *core.Spec, args []string) {
	var keys core.KeySpec
	if spec.Keys.Find != nil {
		keys = c.byName()[spec.Name].keys
	}
	switch {
	case keys.Counted && keys.Step == 1:
		p.addCounted(args, keys.Index)
	case keys.Keyword == "STREAMS":
		p.addStreams(args[keys.Index:])
	case spec.Is(trait.MayPublish) && spec.Flags&core.NotKeys != 0:
		p.add(args[1])
	case spec.Is(trait.Fence):
		p.add(args[1])
		inner := commands.DecodeRequest(args).Inner
		if spec, _ := c.table.Resolve(inner); spec != nil && !spec.Is(trait.Fence) {
			c.addKeys(p, spec, inner)
		}
	default:
		for i := range spec.Keys.In(args) {
			p.add(args[i])
		}
		p.add(commands.SortPatterns(spec, args)...)
	}
}

func (c *crossSlotRow) count(pair *keyPair) {
	const maxExample = 128
	if pair.found() && c.example.Load() == nil {
		var example [2]string
		for i, key := range pair.keys {
			example[i] = strings.Clone(key[:min(len(key), maxExample)])
		}
		c.example.Store(&example)
	}
	c.calls.Add(1)
}

// keyPair looks for two keys in different slots.
type keyPair struct {
	keys [2]string
	n    int
}

func (p *keyPair) found() bool { return p.n == len(p.keys) }

func (p *keyPair) add(keys ...string) {
	for _, key := range keys {
		if p.found() {
			return
		}
		if p.n == 0 || key != p.keys[0] && ring.SlotOf(key) != ring.SlotOf(p.keys[0]) {
			p.keys[p.n] = key
			p.n++
		}
	}
}

// addCounted adds the keys of "numkeys key...", which begins at a position.
func (p *keyPair) addCounted(args []string, at int) {
	if at >= len(args) {
		return
	}
	args = args[at:]
	if n, err := strconv.Atoi(args[0]); err == nil && n > 0 && n < len(args) {
		p.add(args[1 : 1+n]...)
	}
}

// addStreams adds the keys of "option... STREAMS key... id...".
func (p *keyPair) addStreams(args []string) {
	if at := slices.IndexFunc(args, func(arg string) bool { return strings.EqualFold(arg, "streams") }); at >= 0 {
		rest := args[at+1:]
		p.add(rest[:len(rest)/2]...)
	}
}
