package acl

import (
	"encoding/json"
	"strconv"
	"strings"
	"sync"
	"unicode/utf8"

	"coordd/commands"
	"coordd/internal/logcmd"
	"coordd/resp"
	"coordd/store"
)

// Until a server moves them to its registry, the users are a hash in the first group's
// system database, which only these log commands reach.
const (
	// PutName index (name rules)...: changes users if the last change was that of
	// the entry index. No rules: the user is removed.
	PutName = logcmd.ACLPut
	// GetName reads all users that the cluster has decided, as Stored parses them.
	GetName = logcmd.ACLGet
)

var decisions = commands.Decisions{Hash: "acl", Index: "acl.index"}

// Decided is the effect of a change: all users that the cluster has decided, as of
// an entry of the log. A later one replaces an earlier one whole.
type Decided struct {
	Index uint64
	Users map[string]string // rules by name
}

// MarshalJSON implements json.Marshaler. JSON has no bytes that are not UTF-8, and
// names and rules may have any: such a text stands in quotes of its own.
func (d Decided) MarshalJSON() ([]byte, error) {
	type plain Decided
	users := map[string]string{}
	for name, rules := range d.Users {
		users[quoted(name)] = quoted(rules)
	}
	return json.Marshal(plain{d.Index, users})
}

// UnmarshalJSON implements json.Unmarshaler.
func (d *Decided) UnmarshalJSON(text []byte) error {
	type plain Decided
	var read plain
	if err := json.Unmarshal(text, &read); err != nil {
		return err
	}
	*d = Decided{read.Index, map[string]string{}}
	for name, rules := range read.Users {
		d.Users[unquoted(name)] = unquoted(rules)
	}
	return nil
}

func quoted(text string) string {
	if utf8.ValidString(text) && !strings.HasPrefix(text, `"`) {
		return text
	}
	return strconv.Quote(text)
}

func unquoted(text string) string {
	if plain, err := strconv.Unquote(text); err == nil && text[0] == '"' {
		return plain
	}
	return text
}

func (u *Users) internal() []commands.Spec {
	const write, read = commands.Write | commands.Internal, commands.Read | commands.Internal
	return []commands.Spec{
		{Name: PutName, Arity: -4, Flags: write, Since: "coordd", Summary: "Changes users.", Data: put},
		{Name: GetName, Arity: 1, Flags: read, Since: "coordd", Summary: "Reads the users.", Data: decisions.Reply},
		{Name: commands.AsName, Arity: -commands.AsHead - 1, Flags: write, Since: "coordd", Summary: "Runs a command under a user's ACL rules.", Data: u.as(false)},
		{Name: commands.AsViewName, Arity: -commands.AsHead - 1, Flags: read, Since: "coordd", Summary: "Runs a read under a user's ACL rules.", Data: u.as(true)},
	}
}

// put answers 1, or 0 where another change came first: then nothing is changed, and
// who asked judges anew. The rules have been judged.
func put(tx *store.Tx, args []string) resp.Reply {
	system := tx.On(store.System)
	hash, err := system.MakeHash(decisions.Hash)
	if err != nil || len(args)%2 != 0 {
		return resp.Error("ERR the users of the cluster do not decode")
	}
	if last, _, _ := system.Get(decisions.Index); args[1] != last && (args[1] != "0" || last != "") {
		return resp.Int(0)
	}
	for i := 2; i < len(args); i += 2 {
		if args[i+1] == "" {
			hash.Remove(args[i])
		} else {
			hash.Put(args[i], args[i+1])
		}
	}
	decisions.Stamp(tx)
	tx.Emit(all(tx))
	return resp.Int(1)
}

// all are the users that the cluster has decided.
func all(tx *store.Tx) Decided {
	index, rules := decisions.Read(tx)
	return Decided{index, rules}
}

// Stored reads the reply of GetName.
func Stored(reply resp.Reply) Decided {
	index, rules := commands.ParseDecisions(reply)
	return Decided{index, rules}
}

// caller is in whose name a program runs.
type caller struct {
	*judge
	users          *Users
	origin, client string
	view           bool
}

var _ commands.Caller = caller{}

// refused is the effect of a program's command that was refused. The node from
// which the program came keeps note of it.
type refused struct {
	origin, client string
	refusal
}

// as carries a command out in the name of a user: it is a program, and what it
// calls is judged by the rules that stand in the entry.
func (u *Users) as(view bool) func(tx *store.Tx, args []string) resp.Reply {
	return func(tx *store.Tx, args []string) resp.Reply {
		c := caller{u.parsed.judge(u.stored(), args[1], args[2]), u, args[3], args[4], view}
		return u.cfg.Table().RunAs(tx, c, args[commands.AsHead:])
	}
}

// Refused implements commands.Caller.
func (c caller) Refused(tx *store.Tx, why commands.Denial) {
	r := refused{c.origin, strings.Clone(c.client), refusal{reasons[why.Reason], inScript, strings.Clone(why.Object), c.name}}
	if c.view {
		c.users.note(r)
		return
	}
	r.origin = strings.Clone(r.origin)
	tx.Emit(r)
}

// note keeps what this start of this node has sent; others keep what they have.
func (u *Users) note(r refused) {
	if r.origin != u.cfg.Origin {
		return
	}
	id, _ := strconv.ParseInt(r.client, 10, 64)
	u.keep(u.cfg.Find(id), r.refusal)
}

// Effects takes what an entry of the first group, or of any other, has done.
func (u *Users) Effects(e *commands.Effects) {
	for _, effect := range e.Emitted {
		if r, ok := effect.(refused); ok {
			u.note(r)
		}
	}
}

// parsed remembers the rules of those who run programs: parsing takes longer than
// most programs.
type parsed struct {
	mu     sync.Mutex // guards judges
	judges map[[2]string]*judge
}

// keptJudges bounds the memory; beyond it all is parsed again.
const keptJudges = 256

func (p *parsed) judge(g *grammar, name, rules string) *judge {
	p.mu.Lock()
	defer p.mu.Unlock()
	if j := p.judges[[2]string{name, rules}]; j != nil {
		return j
	}
	if len(p.judges) >= keptJudges || p.judges == nil {
		p.judges = map[[2]string]*judge{}
	}
	name, rules = strings.Clone(name), strings.Clone(rules)
	j := &judge{vocabulary: g.vocabulary, name: name, rules: rules, selectors: g.parse(name, rules).selectors}
	p.judges[[2]string{name, rules}] = j
	return j
}
