package crossgroup

import (
	"slices"
	"strconv"
	"strings"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/internal/logcmd"
	"coordd/internal/resputil"
	"coordd/resp"
	"coordd/store"
)

// The groups' side of a transaction that runs on copies of its keys.

var errExportLimit = resp.Error("ERR the copies exceed their limit")

// Order asks a group for copies.
type Order struct {
	Limit int // bytes
	Needs []store.Need
	Loans bool // the coordinator has a replica; from feature version 4
}

func (o *Order) fields(c *codec) {
	number(c, &o.Limit)
	list(c, &o.Needs, c.need)
	if c.optional(o.Loans) {
		c.bool(&o.Loans)
	}
}

func (c *codec) need(n *store.Need) {
	number(c, &n.Kind)
	number(c, &n.DB)
	c.text(&n.Name)
	if c.in != nil {
		n.Name = strings.Clone(n.Name) // a store may keep it
	}
}

// Copy is what a group has for one need, or what a command has changed in it.
type Copy struct {
	store.Need
	Key    string // from store.Copies.Export or store.Scratch.Patch, or ""
	Hidden []HiddenState

	Version uint64 // of a value that Key leaves to a loan, or 0
}

// Size returns the bytes of its data.
func (s *Copy) Size() int {
	size := len(s.Key)
	for _, h := range s.Hidden {
		size += len(h.Data)
	}
	return size
}

// HiddenState is the data of a core.KeyState.
type HiddenState struct{ Name, Data string }

func (s *Copy) fields(c *codec) {
	c.need(&s.Need)
	c.text(&s.Key)
	list(c, &s.Hidden, func(h *HiddenState) {
		c.text(&h.Name)
		c.text(&h.Data)
	})
	if c.optional(s.Version != 0) {
		number(c, &s.Version)
	}
}

// ExportHidden returns the data of all commands.KeyStates for a need.
func ExportHidden(table *commands.Table, tx *store.Tx, need store.Need) (all []HiddenState) {
	for _, hook := range table.KeyStates() {
		if hook.Kind != need.Kind {
			continue
		}
		if data := hook.Export(tx.On(need.DB), need.Name); data != "" {
			all = append(all, HiddenState{hook.Name, data})
		}
	}
	return all
}

// ImportHidden is the inverse of ExportHidden.
func (s *Copy) ImportHidden(table *commands.Table, tx *store.Tx) {
	for _, hook := range table.KeyStates() {
		if at := slices.IndexFunc(s.Hidden, func(h HiddenState) bool { return h.Name == hook.Name }); at >= 0 {
			hook.Import(tx.On(s.DB), s.Name, s.Hidden[at].Data)
			tx.Done()
		}
	}
}

// Export returns the read that fills an order. It replies with an error if the copies exceed the limit.
func Export(o *Order) []string { return []string{logcmd.TxnExport, encode(o)} }

// Exported is a successful reply to Export.
type Exported struct {
	Now       int64 // the group's wall time
	LastToken uint64
	Copies    []*Copy // one for each need
}

// ParseExported decodes it.
func ParseExported(reply resp.Reply) Exported {
	e := Exported{Now: reply.Elems[0].Int, LastToken: uint64(reply.Elems[1].Int)}
	for _, text := range reply.Elems[2:] {
		e.Copies = append(e.Copies, decode[Copy](text.Str))
	}
	return e
}

func (m applier) export(args []string) resp.Reply {
	o := decode[Order](args[0])
	all := []resp.Reply{resp.Int(m.tx.Now()), resp.Int(int64(m.tx.LastToken()))}
	for _, need := range o.Needs {
		s, fits := Copy{Need: need}, true
		switch tx := m.tx.On(need.DB); {
		case need.Kind != store.NeedsKey:
		case o.Loans && tx.Copies().Lendable(need.Name):
			s.Key, fits = tx.Copies().ExportHidden(need.Name, o.Limit)
			s.Version = tx.Version(need.Name)
		default:
			s.Key, fits = tx.Copies().Export(need.Name, o.Limit)
		}
		o.Limit -= len(s.Key)
		if !fits {
			return errExportLimit
		}
		s.Hidden = ExportHidden(m.table, m.tx, need)
		all = append(all, resp.Bulk(encode(&s)))
	}
	return resp.Array(all...)
}

// Import returns the call that applies what a command has changed in a copy. The group's further tokens are
// above lastToken.
func Import(changed *Copy, lastToken uint64) []string {
	return []string{logcmd.TxnImport, encode(changed), strconv.FormatUint(lastToken, 10)}
}

func (m applier) importCopy(args []string) resp.Reply {
	s := decode[Copy](args[0])
	lastToken, _ := strconv.ParseUint(args[1], 10, 64)
	m.tx.Copies().DrawTokens(lastToken)
	if s.Key != "" {
		if err := m.tx.On(s.DB).Copies().Patch(s.Name, s.Key); err != nil {
			return resp.Error("ERR " + err.Error())
		}
	}
	s.ImportHidden(m.table, m.tx)
	return resp.OK
}

// Event returns the call that emits a keyspace event in the group of its key.
func Event(e core.Event) []string {
	return []string{logcmd.TxnEvent, strconv.FormatUint(uint64(e.Class), 10), e.Name, e.Key}
}

// SubkeyEvent is Event for hash fields, which has the class 0.
func SubkeyEvent(e core.SubkeyEvent) []string {
	return append([]string{logcmd.TxnEvent, "0", e.Name, e.Key}, e.Fields...)
}

func (m applier) event(args []string) resp.Reply {
	if class, _ := strconv.ParseUint(args[0], 10, 32); class != 0 {
		core.Notify(m.tx, core.EventClass(class), args[1], args[2])
	} else if core.WantsSubkeys(m.tx) {
		m.tx.Emit(core.SubkeyEvent{Name: args[1], Key: args[2], DB: m.tx.DB(), Fields: slices.Clone(args[3:])})
	}
	return resp.OK
}

// Used returns the call that counts the accesses to a key, and emits its keymiss events, after a read without holds.
func Used(key, patch string, misses int) []string {
	return []string{logcmd.TxnUsed, key, patch, strconv.Itoa(misses)}
}

func (m applier) used(args []string) resp.Reply {
	if err := m.tx.Copies().Patch(args[0], args[1]); err != nil {
		return resp.Error("ERR " + err.Error())
	}
	for misses, _ := strconv.Atoi(args[2]); misses > 0; misses-- {
		core.Notify(m.tx, core.MissEvents, "keymiss", args[0])
	}
	return resp.OK
}

// Next returns the call that ends a client's command in a shared transaction.
func Next() []string { return []string{logcmd.TxnNext} }

func (m applier) next([]string) resp.Reply {
	commands.EndCommand(m.tx)
	return resp.OK
}

// Remember returns the call that records the reply to a commands.Request.Once in a shared transaction.
func Remember(request string, reply resp.Reply) []string {
	return []string{logcmd.TxnRemember, request, string(reply.Append(nil, resp.Wire))}
}

func (m applier) remember(args []string) resp.Reply {
	commands.DecodeOnce(args[0]).Record(m.tx, resputil.Recorded(args[1]))
	return resp.OK
}
