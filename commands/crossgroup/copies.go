package crossgroup

import (
	"slices"
	"strconv"
	"strings"

	"coordd/commands"
	"coordd/internal/resputil"
	"coordd/resp"
	"coordd/store"
)

var errExportLimit = resp.Error("ERR the copies exceed their limit")

// order asks a group for copies.
type order struct {
	Limit int // bytes
	Needs []store.Need
	Loans bool // the coordinator has a replica; from feature version 4
}

func (o *order) fields(c *codec) {
	number(c, &o.Limit)
	if list(c, &o.Needs, c.need); c.optional(o.Loans) {
		c.bool(&o.Loans)
	}
}

func (c *codec) need(n *store.Need) {
	number(c, &n.Kind)
	number(c, &n.DB)
	if c.text(&n.Name); c.in != nil {
		n.Name = strings.Clone(n.Name) // a store may keep it
	}
}

// stateCopy is what a group has for one need, or what a command has changed in it.
type stateCopy struct {
	store.Need
	Key    string // from store.Tx.ExportKey or store.Scratch.Patch, or ""
	Hidden []hiddenState

	Version uint64 // of a value that Key leaves to a loan, or 0
	loan    store.Loan

	// After what the current round has written back.
	written []hiddenState
	patched bool
}

// hiddenState is the data of a commands.KeyState.
type hiddenState struct{ Name, Data string }

func (s *stateCopy) fields(c *codec) {
	c.need(&s.Need)
	c.text(&s.Key)
	list(c, &s.Hidden, func(h *hiddenState) {
		c.text(&h.Name)
		c.text(&h.Data)
	})
	if c.optional(s.Version != 0) {
		number(c, &s.Version)
	}
}

func exportHidden(table *commands.Table, tx *store.Tx, need store.Need) (all []hiddenState) {
	for _, hook := range table.KeyStates() {
		if hook.Kind != need.Kind {
			continue
		}
		if data := hook.Export(tx.On(need.DB), need.Name); data != "" {
			all = append(all, hiddenState{hook.Name, data})
		}
	}
	return all
}

func (s *stateCopy) importHidden(table *commands.Table, tx *store.Tx) {
	for _, hook := range table.KeyStates() {
		if at := slices.IndexFunc(s.Hidden, func(h hiddenState) bool { return h.Name == hook.Name }); at >= 0 {
			hook.Import(tx.On(s.DB), s.Name, s.Hidden[at].Data)
			tx.Done()
		}
	}
}

func (m machine) export(args []string) resp.Reply {
	o := decode[order](args[0])
	all := []resp.Reply{resp.Int(m.tx.Now()), resp.Int(int64(m.tx.LastToken()))}
	for _, need := range o.Needs {
		s, fits := stateCopy{Need: need}, true
		switch tx := m.tx.On(need.DB); {
		case need.Kind != store.NeedsKey:
		case o.Loans && tx.Lendable(need.Name):
			s.Key, fits = tx.ExportHidden(need.Name, o.Limit)
			s.Version = tx.Version(need.Name)
		default:
			s.Key, fits = tx.ExportKey(need.Name, o.Limit)
		}
		if o.Limit -= len(s.Key); !fits {
			return errExportLimit
		}
		s.Hidden = exportHidden(m.table, m.tx, need)
		all = append(all, resp.Bulk(encode(&s)))
	}
	return resp.Array(all...)
}

func (m machine) importCopy(args []string) resp.Reply {
	s := decode[stateCopy](args[0])
	lastToken, _ := strconv.ParseUint(args[1], 10, 64)
	if m.tx.DrawTokens(lastToken); s.Key != "" {
		if err := m.tx.On(s.DB).PatchKey(s.Name, s.Key); err != nil {
			return resp.Error("ERR " + err.Error())
		}
	}
	s.importHidden(m.table, m.tx)
	return resp.OK
}

func (m machine) event(args []string) resp.Reply {
	if class, _ := strconv.ParseUint(args[0], 10, 32); class != 0 {
		commands.Notify(m.tx, commands.EventClass(class), args[1], args[2])
	} else if commands.WantsSubkeys(m.tx) {
		m.tx.Emit(commands.SubkeyEvent{Name: args[1], Key: args[2], DB: m.tx.DB(), Fields: slices.Clone(args[3:])})
	}
	return resp.OK
}

func (m machine) used(args []string) resp.Reply {
	if err := m.tx.PatchKey(args[0], args[1]); err != nil {
		return resp.Error("ERR " + err.Error())
	}
	for misses, _ := strconv.Atoi(args[2]); misses > 0; misses-- {
		commands.Notify(m.tx, commands.MissEvents, "keymiss", args[0])
	}
	return resp.OK
}

func (m machine) next([]string) resp.Reply {
	commands.EndCommand(m.tx)
	return resp.OK
}

func (m machine) remember(args []string) resp.Reply {
	commands.DecodeOnce(args[0]).Record(m.tx, resputil.Recorded(args[1]))
	return resp.OK
}
