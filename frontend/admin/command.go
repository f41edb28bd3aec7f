package admin

import (
	"slices"
	"strings"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/commands/glob"
	"coordd/commands/trait"
	"coordd/internal/resputil"
	"coordd/resp"
)

func (a *admin) command() []core.Spec {
	const unordered = always | core.NonDeterministicOrder
	return []core.Spec{
		{Name: "command", Arity: -1, Flags: unordered, Categories: []string{"connection"}, Since: "2.8.13", Summary: "Describes all commands.", Conn: a.commandAll},
		{Name: "command|count", Arity: 2, Flags: always, Since: "2.8.13", Summary: "Counts the commands.", Conn: a.commandCount},
		{Name: "command|docs", Arity: -2, Flags: unordered, Since: "7.0.0", Syntax: "[command-name [command-name ...]]", Summary: "Returns the documentation of commands.", Conn: a.commandDocs},
		{Name: "command|getkeys", Arity: -3, Flags: always, Since: "2.8.13", Syntax: "command [arg [arg ...]]", Summary: "Finds the keys in a command.", Conn: a.commandGetKeys},
		{Name: "command|getkeysandflags", Arity: -3, Flags: always, Since: "7.0.0", Syntax: "command [arg [arg ...]]", Summary: "Finds the keys in a command, with their access flags.", Conn: a.commandGetKeysAndFlags},
		{Name: "command|help", Arity: 2, Flags: always, Since: "5.0.0", Summary: "Lists the subcommands.", Conn: a.help("command")},
		{Name: "command|info", Arity: -2, Flags: unordered, Since: "2.8.13", Syntax: "[command-name [command-name ...]]", Summary: "Describes commands.", Conn: a.commandInfo},
		{Name: "command|list", Arity: -2, Flags: unordered, Since: "7.0.0", Syntax: "[FILTERBY <MODULE module-name | ACLCAT category | PATTERN pattern>]", Summary: "Lists the names of commands.", Conn: a.commandList},
	}
}

func (a *admin) commandAll(c *core.Client, _ []string) resp.Reply {
	all := a.commandsFor(c)
	rows := make([]resp.Reply, len(all))
	for i, s := range all {
		rows[i] = row(a.Table(), s)
	}
	return resp.Array(rows...)
}

func (a *admin) commandCount(c *core.Client, _ []string) resp.Reply {
	return resp.Int(int64(len(a.commandsFor(c))))
}

func (a *admin) commandInfo(c *core.Client, args []string) resp.Reply {
	if len(args) == 2 {
		return a.commandAll(c, args)
	}
	rows := make([]resp.Reply, len(args)-2)
	for i, name := range args[2:] {
		rows[i] = resp.Null
		if s := a.lookupFor(c, name); s != nil {
			rows[i] = row(a.Table(), s)
		}
	}
	return resp.Array(rows...)
}

func (a *admin) commandDocs(c *core.Client, args []string) resp.Reply {
	t := a.Table()
	specs := a.commandsFor(c)
	if len(args) > 2 {
		specs = nil
		for _, name := range args[2:] {
			if s := a.lookupFor(c, name); s != nil {
				specs = append(specs, s)
			}
		}
	}
	var docs []resp.Reply
	for _, s := range specs {
		docs = append(docs, resp.Bulk(s.Name), doc(t, s))
	}
	return resp.Map(docs...)
}

// everyName lists the commands of all, each followed by its subcommands.
func everyName(t *commands.Table, all []*core.Spec, wanted func(s *core.Spec) bool) resp.Reply {
	names := []resp.Reply{}
	for _, s := range all {
		for _, each := range append([]*core.Spec{s}, t.Subs(s.Name)...) {
			if wanted(each) {
				names = append(names, resp.Bulk(each.Name))
			}
		}
	}
	return resp.Array(names...)
}

func (a *admin) commandList(c *core.Client, args []string) resp.Reply {
	wanted := func(*core.Spec) bool { return true }
	if len(args) > 2 {
		if len(args) != 5 || !strings.EqualFold(args[2], "FILTERBY") {
			return resputil.ErrSyntax
		}
		switch by := args[4]; strings.ToUpper(args[3]) {
		case "MODULE": // there are no modules
			wanted = func(*core.Spec) bool { return false }
		case "ACLCAT":
			category := strings.ToLower(by)
			wanted = func(s *core.Spec) bool { return slices.Contains(a.Table().Categories(s), category) }
		case "PATTERN":
			pattern := strings.ToLower(by)
			wanted = func(s *core.Spec) bool { return glob.Match(pattern, s.Name) }
		default:
			return resputil.ErrSyntax
		}
	}
	return everyName(a.Table(), a.commandsFor(c), wanted)
}

// keysOf finds the keys of the command that follows COMMAND GETKEYS.
func (a *admin) keysOf(c *core.Client, args []string) (keys []string, refusal resp.Reply) {
	t := a.Table()
	s := a.lookupFor(c, args[0])
	if s != nil && len(args) > 1 && len(t.Subs(s.Name)) > 0 {
		s = t.LookupSub(args[0], args[1])
	}
	switch valid, _ := t.Resolve(args); {
	case s == nil:
		return nil, errNoCommand
	case s.Keys.First == 0 && s.Keys.Find == nil || s.Flags&core.NotKeys != 0:
		return nil, errNoKeys
	case valid == nil:
		return nil, errCommandArity
	}
	for i := range s.Keys.In(args) {
		keys = append(keys, args[i])
	}
	if len(keys) == 0 && !s.Is(trait.Script) {
		return nil, errCommandArgs
	}
	return keys, resp.Reply{}
}

func (a *admin) commandGetKeys(c *core.Client, args []string) resp.Reply {
	keys, refusal := a.keysOf(c, args[2:])
	if refusal.IsError() {
		return refusal
	}
	return resp.Array(resputil.Bulks(keys)...)
}

func (a *admin) commandGetKeysAndFlags(c *core.Client, args []string) resp.Reply {
	keys, refusal := a.keysOf(c, args[2:])
	if refusal.IsError() {
		return refusal
	}
	rows := resputil.Bulks(keys)
	for i := range rows {
		rows[i] = resp.Array(rows[i], keyFlags(a.flagsOfKey(args[2:], i)))
	}
	return resp.Array(rows...)
}

// flagsOfKey is Spec.KeyFlags that also sees into the command of ONCE, FENCE or LEASE DO.
func (a *admin) flagsOfKey(args []string, nth int) string {
	_, args = commands.CutOnce(args)
	r := commands.DecodeRequest(args)
	if len(r.Inner) < len(r.Leased) && nth > 0 { // the first key is FENCE's own
		r.Leased, nth = r.Inner, nth-1
	}
	s, _ := a.Table().Resolve(r.Leased) // it has a key, so it resolves
	return s.KeyFlags(r.Leased, nth)
}

func simples(texts []string) []resp.Reply {
	out := make([]resp.Reply, len(texts))
	for i, t := range texts {
		out[i] = resp.Simple(t)
	}
	return out
}
