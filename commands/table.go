package commands

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"coordd/commands/core"
	"coordd/commands/errs"
	"coordd/commands/internal/handler"
	"coordd/internal/features"
	"coordd/internal/renewal"
	"coordd/internal/syntax"
	"coordd/resp"
	"coordd/store"
)

// maxName is more than the longest name of a command has bytes; a longer
// word is no command, and need not be folded to lower case to know it.
const maxName = 64

// Table is every command that a node knows, fixed at start. It is read by
// all connections and by the state machine without a lock.
type Table struct {
	byName  map[string]*core.Spec   // lower case; a subcommand under "container|sub"
	simple  map[string]*core.Spec   // commands without subcommands, in lower and in upper case
	subs    map[string][]*core.Spec // of a container, sorted by name
	group   map[*core.Spec]string
	sorted  []*core.Spec              // without subcommands
	hidden  []*core.Spec              // the Internal ones, in the order of their groups
	reads   map[*core.Spec]*core.Spec // of a row that may read: the same as a Read
	v1      map[*core.Spec]*core.Spec // replacements at feature version 1; see addV1
	refused map[string]Refusal        // what Refusals say, by name

	addedOptions map[string]*syntax.Usage // of the rows with a fixed arity and OptionsSince, by name

	slotStates []core.SlotState
	keyStates  []core.KeyState
	beginHooks []func(*store.Tx)
	commitHook func(*store.Tx)
	endWait    func(tx *store.Tx, id string)

	refusedRenewals renewal.Refusals // local to the node; see recordOutcome
}

// NewTable builds the table. A duplicate or incomplete row is a fault of the
// program, not of its user, and panics.
func NewTable(groups ...core.Group) *Table {
	rows := 0
	for _, g := range groups {
		rows += len(g.Specs)
	}
	t := &Table{
		byName:  make(map[string]*core.Spec, rows),
		simple:  make(map[string]*core.Spec, rows),
		subs:    make(map[string][]*core.Spec),
		group:   make(map[*core.Spec]string, rows),
		reads:   make(map[*core.Spec]*core.Spec),
		v1:      make(map[*core.Spec]*core.Spec),
		refused: make(map[string]Refusal, len(Refusals)),

		addedOptions: make(map[string]*syntax.Usage),

		slotStates: slotStatesOf(groups),
		keyStates:  keyStatesOf(groups),

		refusedRenewals: renewal.NewRefusals(),
	}
	for _, g := range append(groups[:len(groups):len(groups)], t.transactions(), t.authors(), t.oomGroup(), t.fences(), t.slotsGroup(), t.onceGroup(), t.holdsGroup(), t.renewalsGroup(), limitsGroup()) {
		t.addHooks(g)
		own := slices.Clone(g.Specs) // a copy, whose subcommands inherit traits below
		for i := range own {
			t.add(&own[i], g.Name)
		}
	}
	for name, s := range t.byName {
		if reason := t.fault(s); reason != "" {
			panic(fmt.Sprintf("commands: row %q: %s", name, reason))
		}
		if container, _, isSub := strings.Cut(name, "|"); isSub {
			s.Traits |= t.byName[container].Traits
		} else if len(t.subs[name]) == 0 {
			t.simple[name], t.simple[strings.ToUpper(name)] = s, s
		}
	}
	for _, r := range Refusals {
		if t.byName[r.Name] != nil {
			panic(fmt.Sprintf("commands: %q has a row and is refused", r.Name))
		}
		t.refused[r.Name] = r
	}
	byName := func(a, b *core.Spec) int { return cmp.Compare(a.Name, b.Name) }
	slices.SortFunc(t.sorted, byName)
	for _, list := range t.subs {
		slices.SortFunc(list, byName)
	}
	return t
}

func (t *Table) add(s *core.Spec, group string) {
	if t.byName[s.Name] != nil {
		panic(fmt.Sprintf("commands: two rows for %q", s.Name))
	}
	t.byName[s.Name] = s
	t.group[s] = group
	t.addV1(s)
	if s.Arity > 0 && len(s.OptionsSince) > 0 {
		t.addedOptions[s.Name] = syntax.NewUsage(s.Name, s.Syntax, s.OptionsSince)
	}
	if s.Flags&core.MayRead != 0 {
		reading := *s
		reading.Flags = s.Flags&^core.Write | core.Read
		t.reads[s], t.group[&reading] = &reading, group
	}
	if container, _, isSub := strings.Cut(s.Name, "|"); isSub {
		t.subs[container] = append(t.subs[container], s)
	} else if s.Flags&core.Internal == 0 {
		t.sorted = append(t.sorted, s)
	} else {
		t.hidden = append(t.hidden, s)
	}
}

// fault says what is wrong with a row, or "".
func (t *Table) fault(s *core.Spec) string {
	container, _, isSub := strings.Cut(s.Name, "|")
	triple := s.Keys.First != 0 && s.Keys.Last != 0 && s.Keys.Step > 0
	switch {
	case s.Name == "" || len(s.Name) >= maxName || s.Name != strings.ToLower(s.Name):
		return "a name is short, lower case and not empty"
	case s.Arity == 0:
		return "arity is missing"
	case s.Since == "" || s.Summary == "" || t.group[s] == "":
		return "group, since or summary is missing"
	case s.Data != nil && s.Conn != nil:
		return "both Data and Conn"
	case s.Flags&core.InSession != 0 && (s.Data != nil || s.Conn != nil):
		return "InSession, and yet Data or Conn"
	case s.Flags&core.InSession == 0 && s.Data == nil && s.Conn == nil && len(t.subs[s.Name]) == 0:
		return "neither Data nor Conn, and no subcommands"
	case s.Data != nil && s.Flags&(core.Write|core.Read) != core.Write && s.Flags&(core.Write|core.Read) != core.Read:
		return "a data command is either Write or Read"
	case s.Flags&core.MayRead != 0 && (s.Flags&core.Write == 0 || s.OnlyReads == nil):
		return "MayRead requires Write and OnlyReads"
	case slices.ContainsFunc(s.Categories, func(c string) bool { return !slices.Contains(ACLCategories, c) }):
		return "unknown ACL category"
	case s.Keys.First == 0 && (s.Keys.Last != 0 || s.Keys.Step != 0), s.Keys.First != 0 && !triple:
		return "first, last and step of keys belong together"
	case (s.Keys.Find != nil) != (s.Flags&core.Movable != 0) && s.Flags&core.NotKeys == 0:
		return "Movable and Keys.Find belong together"
	case isSub && t.byName[container] == nil:
		return "its container has no row"
	}
	return ""
}

// Lookup finds a command by its name in any case of letters, or nil. A
// subcommand is found under "container|sub".
func (t *Table) Lookup(name string) *core.Spec {
	if s := t.byName[name]; s != nil {
		return s
	}
	var folded [maxName]byte
	if len(name) > len(folded) {
		return nil
	}
	return t.byName[string(handler.AppendLower(folded[:0], name))]
}

// LookupSub finds a container's subcommand, both in any case, or nil.
func (t *Table) LookupSub(container, sub string) *core.Spec {
	var folded [maxName]byte
	if len(container)+1+len(sub) > len(folded) {
		return nil
	}
	b := append(handler.AppendLower(folded[:0], container), '|')
	return t.byName[string(handler.AppendLower(b, sub))]
}

// Resolve is the first gate of every command: it finds the row, or the
// subcommand's row, that args (at least the name) will run, and checks the
// number of arguments. Where it finds none it returns nil and Redis's error.
func (t *Table) Resolve(args []string) (*core.Spec, resp.Reply) {
	return t.resolvePublic(args, features.Latest)
}

func (t *Table) resolvePublic(args []string, version int) (*core.Spec, resp.Reply) {
	s, refusal := t.resolve(args, version)
	if s != nil && s.Flags&core.Internal != 0 {
		return nil, errUnknownCommand(args)
	}
	return s, refusal
}

// resolve knows the internal commands too.
func (t *Table) resolve(args []string, version int) (*core.Spec, resp.Reply) {
	s := t.simple[args[0]]
	if s == nil || s.FeatureVersion() > version {
		var refusal resp.Reply
		if s, refusal = t.findRow(args, version); s == nil {
			return nil, refusal
		}
	}
	if s.Arity > 0 && len(args) != s.Arity && !t.hasAddedOptions(s, args, version) || len(args) < -s.Arity {
		return nil, errs.Arity(s.Name)
	}
	if s.Flags&core.MayRead != 0 && s.OnlyReads(args) {
		s = t.reads[s]
	}
	if version < features.V2 && s.Keys.Find != nil && t.v1[s] != nil {
		s = t.v1[s]
	}
	return s, resp.Reply{}
}

// hasAddedOptions reports whether a command with a fixed arity ends with options that it has gained. The arity
// stays, because transactions and scripts report a wrong one in their own ways.
func (t *Table) hasAddedOptions(s *core.Spec, args []string, version int) bool {
	usage := t.addedOptions[s.Name]
	return usage != nil && len(args) > s.Arity && usage.At(version).AreLaterOptions(args[s.Arity:])
}

// findRow finds the row of any command or subcommand, in any case of letters.
func (t *Table) findRow(args []string, version int) (*core.Spec, resp.Reply) {
	s := t.Lookup(args[0])
	if s == nil || s.FeatureVersion() > version || strings.IndexByte(args[0], '|') >= 0 {
		return nil, t.unknown(args, version)
	}
	if len(args) > 1 && len(t.subs[s.Name]) > 0 {
		if s = t.LookupSub(args[0], args[1]); s == nil || s.FeatureVersion() > version {
			return nil, t.unknownSub(args[0], args[1], version)
		}
	}
	return s, resp.Reply{}
}

// Run carries out one command as a part of another (a transaction, a script) or
// of the log: it finds the row and runs it on tx. The session has let it pass,
// but that may have been a session of another version, so what this table does
// not know is answered once more; every node of one version answers alike. The
// caller ends the command with tx.Done.
func (t *Table) Run(tx *store.Tx, args []string) resp.Reply {
	spec, refusal := t.resolve(args, tx.FeatureVersion())
	if spec == nil {
		return refusal
	}
	return t.runResolved(tx, spec, args)
}

func (t *Table) runResolved(tx *store.Tx, spec *core.Spec, args []string) resp.Reply {
	switch {
	case spec.Data == nil: // never proposed by a session
		return errUnknownCommand(args)
	case !Serves(tx, spec, args):
		return runServedPart(tx, spec, args)
	case t.Overgrown(tx, spec, args):
		return errs.OOM
	case !core.MayGrowV3(tx, tx.Grown(0)) && spec.Flags&core.AllShards == 0 && t.Grows(spec, args):
		return errs.OverBudget
	case tx.Guarded():
		if refusal := RefuseHeld(tx, spec, args); refusal.IsError() {
			return refusal
		}
	}
	if tx.Account().IsOpen() || !t.isRequest(spec, args) {
		return core.RunLimited(spec, tx, args)
	}
	return core.RunRequest(spec, tx, func() resp.Reply { return core.RunLimited(spec, tx, args) })
}

// All returns every command but the subcommands, sorted by name. The caller
// must not change the slice.
func (t *Table) All() []*core.Spec { return t.sorted }

// Internal returns the commands that only nodes send, which All leaves out. The caller must not change the slice.
func (t *Table) Internal() []*core.Spec { return t.hidden }

// Subs returns the subcommands of a container (lower case), sorted by name.
// The caller must not change the slice.
func (t *Table) Subs(container string) []*core.Spec { return t.subs[container] }

// Help returns the reply to a container's HELP, made of the rows of its subcommands.
func (t *Table) Help(container string) resp.Reply {
	lines := []resp.Reply{resp.Simple(strings.ToUpper(container) + " <subcommand> [<arg> [value] [opt] ...]. Subcommands are:")}
	for _, s := range t.Subs(container) {
		_, name, _ := strings.Cut(s.Name, "|")
		call := strings.TrimSpace(strings.ToUpper(name) + " " + s.Syntax)
		lines = append(lines, resp.Simple(call), resp.Simple("    "+s.Summary))
	}
	return resp.Array(lines...)
}

// GroupOf returns the name of the group a row of this table came with.
func (t *Table) GroupOf(s *core.Spec) string { return t.group[s] }

// ResolveAt is Resolve for code that runs in apply: a command that is newer than the
// feature version of tx is unknown, as it is to an older node.
func (t *Table) ResolveAt(tx *store.Tx, args []string) (*core.Spec, resp.Reply) {
	return t.resolvePublic(args, tx.FeatureVersion())
}

func (t *Table) addHooks(g core.Group) {
	if g.BeginEntry != nil {
		t.beginHooks = append(t.beginHooks, g.BeginEntry)
	}
	if g.CommitChanges != nil {
		t.commitHook = g.CommitChanges
	}
	if g.EndWait != nil {
		t.endWait = g.EndWait
	}
}
