package commands

import (
	"slices"
	"strconv"
	"strings"

	"coordd/commands/core"
	"coordd/commands/trait"
	"coordd/internal/features"
	"coordd/internal/logcmd"
	"coordd/resp"
	"coordd/store"
)

// A transaction is one command of the log, in words that no client can send:
//
//	coordd.exec  watched  (db key version)...  (db argc arg...)...
//
// watched is how many keys are watched; all after them are the queued commands.
// coordd.view is the same for a transaction that only reads.
// They are part of every table.
const (
	ExecName = logcmd.Exec
	ViewName = logcmd.View
)

// Transaction is what EXEC hands to the log.
type Transaction struct {
	Watched []Watched
	Calls   []Call
}

// Watched is a key that must not have changed: that must have this version.
type Watched struct {
	DB      int
	Key     string
	Version uint64 // store.Tx.WatchVersion
}

// Call is a queued command.
type Call struct {
	DB   int
	Args []string
}

// Encode is the transaction as one command; readOnly says that all its commands
// are reads.
func (t *Transaction) Encode(readOnly bool) []string {
	name := ExecName
	if readOnly {
		name = ViewName
	}
	args := []string{name, strconv.Itoa(len(t.Watched))}
	for _, w := range t.Watched {
		args = append(args, strconv.Itoa(w.DB), w.Key, strconv.FormatUint(w.Version, 10))
	}
	for _, c := range t.Calls {
		args = append(args, strconv.Itoa(c.DB), strconv.Itoa(len(c.Args)))
		args = append(args, c.Args...)
	}
	return args
}

// parseTransaction reads what Encode wrote behind the name.
func parseTransaction(args []string) (t Transaction, ok bool) {
	p := argReader{args: args}
	for range p.number(len(args) / 3) {
		w := Watched{DB: p.number(store.Databases - 1), Key: p.next()}
		w.Version, _ = strconv.ParseUint(p.next(), 10, 64)
		t.Watched = append(t.Watched, w)
	}
	for len(p.args) > 0 && !p.bad {
		c := Call{DB: p.number(store.Databases - 1)}
		n := p.number(len(p.args))
		if n == 0 || p.bad || n > len(p.args) {
			return Transaction{}, false
		}
		c.Args, p.args = p.args[:n:n], p.args[n:]
		t.Calls = append(t.Calls, c)
	}
	return t, !p.bad
}

// DecodeTransaction is the inverse of Encode.
func DecodeTransaction(args []string) (t Transaction, ok bool) { return parseTransaction(args[1:]) }

// argReader takes one word after another; bad says that one was missing or wrong.
type argReader struct {
	args []string
	bad  bool
}

func (p *argReader) next() string {
	if len(p.args) == 0 {
		p.bad = true
		return ""
	}
	w := p.args[0]
	p.args = p.args[1:]
	return w
}

// number takes a number from 0 to most.
func (p *argReader) number(most int) int {
	n, err := strconv.Atoi(p.next())
	if err != nil || n < 0 || n > most {
		p.bad = true
		return 0
	}
	return n
}

// transactions are the rows that carry out transactions through a table.
func (t *Table) transactions() core.Group {
	return core.Group{Name: "transactions", Specs: []core.Spec{
		{
			Name: ExecName, Arity: -2, Flags: core.Write | core.Internal, Since: "coordd", Data: t.transact,
			Summary: "Runs a transaction.",
		},
		{
			Name: ViewName, Arity: -2, Flags: core.Read | core.Internal, Since: "coordd", Data: t.transact,
			Summary: "Runs a transaction that only reads.",
		},
	}}
}

// transact answers the null array when a watched key has changed, else all
// replies; that of a command which fails is its error, and the others count.
func (t *Table) transact(tx *store.Tx, args []string) resp.Reply {
	work, ok := parseTransaction(args[1:])
	if !ok {
		return resp.Error("ERR a transaction of the log does not decode")
	}
	if !t.servesTransaction(tx, &work) {
		return WrongGroup()
	}
	if refusal := t.refuseHeldIn(tx, &work); refusal.IsError() {
		return refusal
	}
	if !Unchanged(tx, work.Watched) {
		return resp.NullArray
	}
	run := func() (resp.Reply, bool) { return t.runCalls(tx, work.Calls) }
	switch {
	case core.MayLimit(tx) && !tx.Cost().PerCommand:
		return core.RunTransaction(tx, run)
	case t.mayBeRefusedLater(tx, work.Calls), failsWholeIfFull(tx):
		return RunUndoable(tx, run)
	}
	reply, _ := run()
	return reply
}

// Unchanged reports whether all watched keys still have their versions.
func Unchanged(tx *store.Tx, watched []Watched) bool {
	return !slices.ContainsFunc(watched, func(w Watched) bool { return !tx.On(w.DB).Unchanged(w.Key, w.Version) })
}

// mayBeRefusedLater reports whether a call after the first may reach a key that it does not declare,
// and find it held or in another group.
func (t *Table) mayBeRefusedLater(tx *store.Tx, calls []Call) bool {
	if len(calls) < 2 || tx.FeatureVersion() < features.V3 || !tx.Holds().Any() && tx.Slots().OwnsAll() {
		return false
	}
	return slices.ContainsFunc(calls[1:], func(c Call) bool {
		spec := t.Lookup(DecodeRequest(c.Args).Inner[0])
		return spec != nil && spec.Is(trait.Script|trait.Patterns)
	})
}

// runCalls returns the replies of a transaction's calls, or the refusal of one. undo says that others
// have run before that.
func (t *Table) runCalls(tx *store.Tx, calls []Call) (reply resp.Reply, undo bool) {
	replies := make([]resp.Reply, len(calls))
	room := core.MaxReplyBytes - core.ShortReplyBytes*len(calls)
	for i, c := range calls {
		before, _ := tx.Answered(0)
		on := tx.On(c.DB)
		replies[i] = t.Run(on, c.Args)
		if on.Done(); endsTransaction(tx, replies[i]) {
			return replies[i], i > 0
		}
		after, _ := tx.Answered(0)
		switch size := after - before; {
		case size <= core.ShortReplyBytes: // there is room for it
		case size > room:
			replies[i] = core.TruncateReply(replies[i])
		default:
			room -= size
		}
	}
	return resp.Array(replies...), false
}

// endsTransaction reports whether a call's reply is a refusal that holds for all calls. That of
// LEASE GRANT in a group without slots does not.
func endsTransaction(tx *store.Tx, reply resp.Reply) bool {
	return IsWrongGroup(reply) && reply.Str != wrongGroup && tx.FeatureVersion() >= features.V3 ||
		failsWholeIfFull(tx) && reply.IsError() && strings.Contains(reply.Str, FullError(tx).Str)
}

// failsWholeIfFull reports whether a transaction is undone if a full node refuses one of its calls. Whether a script
// adds data is known only then, and the calls before it may have removed what it was to store.
func failsWholeIfFull(tx *store.Tx) bool {
	return tx.Full() && !tx.Cost().PerCommand && tx.FeatureVersion() >= features.V9
}

// TransactionCalls returns the queued commands of an encoded Transaction.
func TransactionCalls(args []string) []Call {
	t, _ := parseTransaction(args[1:])
	return t.Calls
}
