package session

import (
	"slices"
	"strconv"
	"strings"
	"sync/atomic"

	"coordd/commands"
	"coordd/ring"
)

// CrossSlotCount counts the calls of a command that were accepted only because their
// slots were in one group. After resharding they may fail with CROSSSLOT.
type CrossSlotCount struct {
	Command string // "exec" for transactions
	Count   uint64
	// Keys is an example, shortened if it is long. It is empty if the calls only used
	// the whole keyspace.
	Keys [2]string
}

// CrossSlot returns the counts since the Handler was made, sorted by command. It is
// safe for concurrent use.
func (h *Handler) CrossSlot() (counts []CrossSlotCount) {
	for name, c := range h.crossSlot.byName {
		count := CrossSlotCount{Command: name, Count: c.calls.Load()}
		if keys := c.example.Load(); keys != nil {
			count.Keys = *keys
		}
		if count.Count > 0 {
			counts = append(counts, count)
		}
	}
	slices.SortFunc(counts, func(a, b CrossSlotCount) int { return strings.Compare(a.Command, b.Command) })
	return counts
}

// undeclaredKeys is the Command under which CountUndeclared counts.
const undeclaredKeys = "script with undeclared keys"

// CountUndeclared adds to CrossSlot a script that used keys which a session cannot see.
func (h *Handler) CountUndeclared(example [2]string) {
	pair := keyPair{keys: example}
	if example != [2]string{} {
		pair.n = len(example)
	}
	h.crossSlot.byName[undeclaredKeys].count(&pair)
}

type crossSlotCounters struct {
	table  *commands.Table
	byName map[string]*crossSlotCounter // never changes
}

type crossSlotCounter struct {
	calls   atomic.Uint64
	example atomic.Pointer[[2]string]
}

func newCrossSlotCounters(table *commands.Table) crossSlotCounters {
	c := crossSlotCounters{table, map[string]*crossSlotCounter{undeclaredKeys: {}}}
	for _, spec := range table.All() {
		c.byName[spec.Name] = new(crossSlotCounter)
		for _, sub := range table.Subs(spec.Name) {
			c.byName[sub.Name] = new(crossSlotCounter)
		}
	}
	return c
}

func (c *crossSlotCounters) command(spec *commands.Spec, args []string) {
	oneKey := spec.Keys.Find == nil && spec.Keys.First == spec.Keys.Last && spec.Name != "sort_ro"
	if oneKey || spec.Flags&(commands.MultiShard|commands.NotKeys) != 0 {
		return
	}
	var pair keyPair
	if pair.addCommand(c.table, spec, args); pair.found() {
		c.byName[spec.Name].count(&pair)
	}
}

func (c *crossSlotCounters) transaction(t *transaction) {
	var pair keyPair
	for _, w := range t.watched {
		pair.add(w.Key)
	}
	wide := false
	for _, q := range t.queue {
		pair.addCommand(c.table, q.spec, q.args)
		wide = wide || spansGroups(q.spec)
	}
	if wide || pair.found() {
		c.byName["exec"].count(&pair)
	}
}

func (c *crossSlotCounter) count(pair *keyPair) {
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

// addCommand adds the keys of a command. It locates those of frequent commands itself,
// because Keys.Find allocates.
func (p *keyPair) addCommand(table *commands.Table, spec *commands.Spec, args []string) {
	switch spec.Name {
	case "lmpop", "zmpop", "sintercard", "zintercard", "zdiff", "zinter", "zunion":
		p.addCounted(args, 1)
	case "eval", "eval_ro", "evalsha", "evalsha_ro", "fcall", "fcall_ro", "blmpop", "bzmpop":
		p.addCounted(args, 2)
	case "xread":
		p.addStreams(args[1:])
	case "xreadgroup":
		p.addStreams(args[4:])
	case "publish":
		p.add(args[1])
	case "fence":
		p.add(args[1])
		if inner := commands.Fenced(spec, args); len(inner) > 0 {
			if spec, _ := table.Resolve(inner); spec != nil && spec.Name != "fence" {
				p.addCommand(table, spec, inner)
			}
		}
	default:
		for i := range spec.Keys.In(args) {
			p.add(args[i])
		}
		p.add(commands.SortPatterns(spec, args)...)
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
