package session

import (
	"slices"
	"strconv"
	"strings"

	"coordd/commands"
	"coordd/resp"
)

// transaction is what a connection has collected for EXEC.
type transaction struct {
	open    bool // between MULTI and EXEC
	spoiled bool // a command was refused: EXEC will be too
	queue   []queued
	bytes   int
	memory  int                       // of the queued commands and watched keys
	watched []commands.Watched        // also outside of MULTI
	watches map[commands.Watched]bool // the same without their versions
}

// queued is a command that waits for EXEC.
type queued struct {
	spec   *commands.Spec
	args   []string
	judge  commands.Judge // which has let it pass
	denied string         // why it is not permitted any more, "" if it is
	ahead  bool           // a local one that has a word in the log, too
	early  *resp.Reply    // of a local one that has run before the data commands
}

// spoil notes that a command was refused. It changes nothing outside of MULTI.
func (t *transaction) spoil() { t.spoiled = t.open }

// rejected is what a command that did not pass the gates means for the
// transaction, and the text of its refusal: EXEC ends the transaction even so.
func (s *Session) rejected(args []string, text string) string {
	if !strings.EqualFold(args[0], "exec") {
		s.tx.spoil()
		return text
	}
	s.endTransaction()
	return "EXECABORT Transaction discarded because of: " + strings.TrimPrefix(text, "ERR ")
}

// immediate are the commands that are never queued.
var immediate = map[string]bool{
	"multi": true, "exec": true, "discard": true, "watch": true, "quit": true, "reset": true,
}

// Transactions are the commands that a session carries out itself.
func Transactions() commands.Group {
	const (
		flags = commands.InSession | commands.NoScript | commands.Loading | commands.Stale | commands.Fast
		group = "transactions"
	)
	keys := commands.Keys{First: 1, Last: -1, Step: 1}
	return commands.Group{Name: group, Specs: []commands.Spec{
		{Name: "multi", Arity: 1, Flags: flags, Since: "1.2.0", Summary: "Begins a transaction: commands are queued until EXEC."},
		{Name: "exec", Arity: 1, Flags: flags &^ commands.Fast, Since: "1.2.0", Summary: "Carries out the queued commands, all or none, with nothing in between."},
		{Name: "discard", Arity: 1, Flags: flags, Since: "2.0.0", Summary: "Ends a transaction and forgets what was queued."},
		{Name: "watch", Arity: -2, Flags: flags, Keys: keys, Since: "2.2.0", Syntax: "key [key ...]", Summary: "Has the next EXEC do nothing if one of the keys changes before it."},
		{Name: "unwatch", Arity: 1, Flags: flags, Since: "2.2.0", Summary: "Forgets the watched keys."},
	}}
}

// own carries out a command of Transactions.
func (s *Session) own(r *run, spec *commands.Spec, args []string) {
	s.client.Running(spec)
	reply := resp.OK
	switch spec.Name {
	case "multi":
		reply = s.multi()
	case "exec":
		if reply = s.exec(r); !reply.IsError() {
			return // it is a step of its own kind
		}
	case "discard":
		reply = s.discard()
	case "watch":
		reply = s.watch(r, args)
	case "unwatch":
		s.endTransaction() // none is open, or it would have been queued
	}
	r.answerWith(spec, args, reply)
}

func (s *Session) multi() resp.Reply {
	if s.tx.open {
		return resp.Error("ERR MULTI calls can not be nested")
	}
	s.tx.open = true
	s.showTransaction()
	return resp.OK
}

func (s *Session) discard() resp.Reply {
	if !s.tx.open {
		return resp.Error("ERR DISCARD without MULTI")
	}
	s.endTransaction()
	return resp.OK
}

// watch notes the versions that the keys have now. Versions are part of the
// replicated state, so they mean the same on every node and under every leader.
func (s *Session) watch(r *run, args []string) resp.Reply {
	if s.tx.open {
		return resp.Error("ERR WATCH inside MULTI is not allowed")
	}
	s.carryOut(r)
	defer r.reset()
	defer s.showTransaction()
	for _, key := range args[1:] {
		if s.tx.watches[commands.Watched{DB: s.state.DB, Key: key}] {
			continue
		}
		memory := s.tx.memory + len(key) + queuedCost
		if !s.wire.Retain(memory) {
			return errTooManyWatched
		}
		version := s.lookAtKey(r, commands.KeyVersion, key)
		if version.IsError() {
			return version
		}
		if s.tx.watches == nil {
			s.tx.watches = map[commands.Watched]bool{}
		}
		w := commands.Watched{DB: s.state.DB, Key: strings.Clone(key)}
		s.tx.watches[w], s.tx.memory = true, memory
		s.h.watched.add(w)
		w.Version = uint64(version.Int)
		s.tx.watched = append(s.tx.watched, w)
	}
	return resp.OK
}

var errTooManyWatched = resp.Error("OOM the watched keys take more than 'request-max-memory' allows; not all of these are watched")

// queue takes a command for EXEC.
func (s *Session) queue(r *run, spec *commands.Spec, args []string) {
	s.tx.bytes += size(args)
	s.tx.memory += size(args) + queuedCost + queuedArgCost*len(args)
	switch {
	case s.tx.bytes > s.cfg.MaxCommand:
		s.turnedAway(args)
		s.overflow(r, "ERR "+s.tooLarge())
	case !s.wire.Retain(s.tx.memory):
		s.turnedAway(args)
		s.overflow(r, resp.ErrRequestTooLarge.Error())
	case !s.layout.sole && spansGroups(spec):
		s.tx.spoil()
		s.turnedAway(args)
		r.refuse("CROSSSLOT '" + spec.Name + "' concerns all groups of keys, which no transaction spans")
	default:
		s.tx.queue = append(s.tx.queue, queued{spec: spec, args: cloneArgs(args), judge: s.judge})
		s.showTransaction()
		r.say(resp.Simple("QUEUED"))
	}
}

// The memory of a queued command or watched key besides its text, and of each argument, in bytes.
const (
	queuedCost    = 128
	queuedArgCost = 24
)

// overflow refuses a command for its size. An open transaction fails, and frees its queue.
func (s *Session) overflow(r *run, text string) {
	s.tx.spoil()
	s.tx.queue = nil
	s.wire.Retain(0)
	r.refuse(text)
}

// cloneArgs copies arguments that outlive their pipeline, which they would keep in memory.
func cloneArgs(args []string) []string {
	clones := make([]string, len(args))
	for i, arg := range args {
		clones[i] = strings.Clone(arg)
	}
	return clones
}

func (s *Session) tooLarge() string {
	return "transaction is larger than a log entry may be (" + strconv.Itoa(s.cfg.MaxCommand) + " bytes)"
}

// exec carries out what was queued: all commands on data are one command of
// one group's log (or one view, if they only read), and local ones follow, each
// with its reply in its place. As one command it takes part in a run as any
// other, unless local ones are among them. It returns an error where nothing was
// carried out.
func (s *Session) exec(r *run) resp.Reply {
	t := s.tx
	if !t.open {
		return resp.Error("ERR EXEC without MULTI")
	}
	s.endTransaction()
	if t.spoiled {
		return resp.Error("EXECABORT Transaction discarded because of previous errors.")
	}
	for i := range t.queue {
		t.queue[i].denied = s.whyNotNow(&t.queue[i])
	}
	if err := s.confirmQueued(t.queue); err != nil {
		return resp.Error(s.failure(err, false))
	}
	local := slices.ContainsFunc(t.queue, func(q queued) bool { return q.spec.Data == nil || q.denied != "" })
	if local {
		s.carryOut(r)
	}
	group, one := s.groupOfTransaction(t.queue, t.watched)
	if !one {
		return resp.Error(crossSlot)
	}
	spec, args := s.plan(&t, group)
	if spec.Flags&commands.Write != 0 && size(args) > s.cfg.MaxCommand { // with what is watched, and the rules for programs
		return resp.Error("EXECABORT Transaction discarded because of: " + s.tooLarge())
	}
	if routed := s.layout; !r.fits(spec, args) {
		if s.carryOut(r); s.layout != routed {
			if group, one = s.groupOfTransaction(t.queue, t.watched); !one {
				return resp.Error(crossSlot)
			}
		}
	}
	s.h.crossSlot.transaction(&t)
	s.noteExec(r, t.queue)
	r.count(spec, args)
	ref := r.add(group, spec, args)
	if !local {
		r.put(step{spec: spec, args: args, callRef: ref, queue: t.queue, watched: t.watched})
		return resp.OK
	}
	m := &mixed{transaction: t, callRef: ref}
	m.startTracking(s)
	r.put(step{spec: spec, many: m})
	s.carryOut(r)
	return resp.OK
}

// noteExec counts EXEC and what it carries out; local commands among that are
// counted when their turn comes.
func (s *Session) noteExec(r *run, queue []queued) {
	s.note(r, s.cfg.Table.Lookup("exec"), []string{"EXEC"})
	for _, q := range queue {
		if q.spec.Conn == nil && q.denied == "" {
			s.note(r, q.spec, q.args)
		}
	}
}

// plan is the transaction for the log of a group: the commands on data, each with
// the database that is selected when its turn comes.
func (s *Session) plan(t *transaction, group int) (*commands.Spec, []string) {
	work, readOnly := commands.Transaction{Watched: t.watched}, true
	for _, q := range t.queue {
		readOnly = readOnly && (q.denied != "" || q.spec.Data == nil || q.spec.Flags&commands.Write == 0)
	}
	db := s.state.DB
	for i := range t.queue {
		q := &t.queue[i]
		if q.denied != "" {
			continue
		}
		if q.spec.Data != nil {
			_, args := s.judged(q.spec, q.args, readOnly)
			work.Calls = append(work.Calls, commands.Call{DB: db, Args: args})
			continue
		}
		if n, err := strconv.Atoi(q.args[len(q.args)-1]); q.spec.Name == "select" && err == nil && n >= 0 && n < commands.Databases {
			db = n
		}
		if readOnly {
			continue
		}
		word := s.ahead(t, group, q)
		if q.ahead = word != nil; q.ahead {
			work.Calls = append(work.Calls, commands.Call{Args: word})
		}
	}
	args := work.Encode(readOnly)
	return s.cfg.Table.Lookup(args[0]), args
}

// ahead is the word of the log for a SUBSCRIBE that is queued. Where the transaction
// ends subscriptions, too, both take place after it.
func (s *Session) ahead(t *transaction, group int, q *queued) []string {
	ends := func(q queued) bool { return strings.HasSuffix(q.spec.Name, "unsubscribe") }
	if s.cfg.Ahead == nil || q.spec.Flags&commands.PubSub == 0 || slices.ContainsFunc(t.queue, ends) {
		return nil
	}
	return s.cfg.Ahead(s.client, group, s.client.Author(s.number), q.spec, q.args)
}

// groupOfTransaction finds the group of all keys that are watched or queued.
func (s *Session) groupOfTransaction(queue []queued, watched []commands.Watched) (group int, one bool) {
	if s.layout.sole {
		return s.layout.first, true
	}
	group = noGroup
	for _, w := range watched {
		g := s.owner(w.Key)
		if group != noGroup && g != group {
			return 0, false
		}
		group = g
	}
	for _, q := range queue {
		if group, one = s.groupOfKeys(group, q.spec, q.args); !one || spansGroups(q.spec) {
			return 0, false
		}
	}
	if group == noGroup {
		group = s.availableGroup(s.layout.active)
	}
	return group, true
}

// mixed makes the reply of a transaction with local commands in it, and carries
// those out, in their order.
type mixed struct {
	transaction
	callRef
	separated       bool // a move has put its keys into several groups
	startedTracking bool
}

func (m *mixed) collect(r *run) bool { return !m.separated && r.refused(m.callRef) }

// reroute relies on the transaction being the only step of its run.
func (m *mixed) reroute(s *Session, r *run) {
	group, one := s.groupOfTransaction(m.queue, m.watched)
	if m.separated = !one; one {
		spec, args := s.plan(&m.transaction, group)
		m.callRef = r.add(group, spec, args)
	}
}

func (m *mixed) gather(s *Session, r *run) resp.Reply {
	reply := m.reply(s, r)
	m.finishTracking(s, reply.Kind == resp.ArrayKind)
	return reply
}

func (m *mixed) reply(s *Session, r *run) resp.Reply {
	if m.separated {
		return resp.Error(crossSlot)
	}
	if err := r.shares[m.share].err; err != nil {
		if s.isUnknown(err) && slices.ContainsFunc(m.queue, func(q queued) bool { return q.ahead }) {
			s.end() // nor is it known what it listens to
		}
		return resp.Error(s.failure(err, r.shares[m.share].writes))
	}
	reply := r.answer(m.callRef)
	if reply.Kind != resp.ArrayKind { // a watched key has changed
		return reply
	}
	all, data := make([]resp.Reply, len(m.queue)), reply.Elems
	for i, q := range m.queue {
		switch {
		case q.denied != "":
			all[i] = resp.Error(q.denied)
		case q.spec.Data != nil:
			all[i], data = data[0], data[1:]
		case q.early != nil:
			s.note(r, q.spec, q.args)
			all[i] = *q.early
		case q.spec.Conn != nil:
			if q.ahead {
				data = data[1:]
			}
			s.note(r, q.spec, q.args)
			all[i] = s.local(q.spec, q.args)
			if q.spec.Flags&commands.PubSub != 0 {
				s.stillPermitted(q.spec, q.args)
			}
		default: // UNWATCH: EXEC has ended all watching
			all[i] = resp.OK
		}
	}
	s.wrongInside(r, m.queue, all)
	return resp.Array(all...)
}

// endTransaction forgets what was queued and watched.
func (s *Session) endTransaction() {
	s.h.watched.remove(s.tx.watches)
	s.tx = transaction{}
	s.wire.Retain(0)
	s.showTransaction()
}

// showTransaction lets CLIENT LIST see how far the transaction is.
func (s *Session) showTransaction() {
	s.client.Change(func(state *commands.ClientState) {
		state.InMulti, state.Queued, state.QueuedBytes = s.tx.open, len(s.tx.queue), s.tx.bytes
		state.Watched = len(s.tx.watched)
	})
	s.state = s.client.State()
}
