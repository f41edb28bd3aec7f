package session

import (
	"slices"

	"coordd/commands"
	"coordd/commands/session/internal/fanout"
	"coordd/commands/session/internal/routing"
	"coordd/commands/session/internal/txn"
	"coordd/commands/trait"
	"coordd/resp"
)

// Transactions returns the commands that a session runs itself.
func Transactions() commands.Group {
	const (
		flags = commands.InSession | commands.NoScript | commands.Loading | commands.Stale | commands.Fast
		ends  = trait.NotQueued | trait.EndsTransaction
	)
	keys := commands.Keys{First: 1, Last: -1, Step: 1}
	return commands.Group{Name: "transactions", Specs: []commands.Spec{
		{Name: "multi", Arity: 1, Flags: flags, Traits: trait.NotQueued | trait.KeepsCaching, Since: "1.2.0", Summary: "Starts a transaction; commands are queued until EXEC."},
		{Name: "exec", Arity: 1, Flags: flags &^ commands.Fast, Traits: ends | trait.Exec, Since: "1.2.0", Summary: "Runs the queued commands atomically."},
		{Name: "discard", Arity: 1, Flags: flags, Traits: ends, Since: "2.0.0", Summary: "Cancels a transaction and drops its queued commands."},
		{Name: "watch", Arity: -2, Flags: flags, Traits: trait.NotQueued, Keys: keys, KeyMode: "RO", Since: "2.2.0", Syntax: "key [key ...]", Summary: "Makes the next EXEC abort if one of the keys changes first."},
		{Name: "unwatch", Arity: 1, Flags: flags, Since: "2.2.0", Summary: "Stops watching all keys."},
	}}
}

// transaction is the handler of the rows above.
func (s *Session) transaction(r *run, spec *commands.Spec, args []string) {
	s.client.Running(spec)
	reply := resp.OK
	switch spec.Name {
	case "multi":
		reply = s.tx.Multi()
	case "exec":
		if reply = s.execTransaction(r, spec); !reply.IsError() {
			return // it has added its own step
		} else if r.once != nil && reply.Str == routing.CrossSlot {
			s.reject(r, args, reply.Str)
			return
		}
	case "discard":
		reply = s.tx.Discard()
	case "watch":
		reply = s.watch(r, args[1:])
	case "unwatch":
		s.tx.End() // none is open, or it would have been queued
	}
	r.answerWith(spec, args, reply)
}

func (s *Session) watch(r *run, keys []string) resp.Reply {
	if s.tx.Open {
		return resp.Error("ERR WATCH inside MULTI is not allowed")
	}
	s.execute(r)
	defer r.reset()
	return s.tx.Watch(keys, func(key string) resp.Reply { return s.fanout.ReadKey(r, commands.KeyVersion, key) })
}

// queue takes a command for EXEC.
func (s *Session) queue(r *run, spec *commands.Spec, args []string) {
	switch refusal := s.tx.Reserve(args, size(args), s.node.MaxCommand); {
	case refusal != "":
		s.reject(r, args, refusal)
	case !s.router.Sole && iterates(spec) && s.mayCross():
		s.reject(r, args, s.tx.Refuse(args, "CROSSSLOT '"+spec.Name+"' visits one Raft group after another, which a transaction cannot"))
	case !s.router.Sole && routing.SpansGroups(spec) && !s.mayCross():
		s.reject(r, args, s.tx.Refuse(args, "CROSSSLOT '"+spec.Name+"' runs on all Raft groups, but a transaction is limited to one"))
	default:
		s.tx.Add(spec, args, s.auth.judge)
		r.answerWith(nil, nil, resp.Simple("QUEUED"))
	}
}

// execTransaction adds the transaction to the run as one call, or returns an error. A command that
// is no longer authorized, or whose lease has ended, is left out and gets its error in EXEC's reply.
func (s *Session) execTransaction(r *run, exec *commands.Spec) resp.Reply {
	t, refusal := s.tx.Take()
	if refusal.IsError() {
		return refusal
	}
	for i := range t.Queue {
		t.Queue[i].Denied = s.auth.authorizeQueued(&t.Queue[i])
	}
	for i, q := range t.Queue {
		if q.Denied != "" {
			continue
		}
		if refusal, err := s.confirmLease(q.Spec, q.Args); err != nil {
			return s.node.failures().Reply(err, false)
		} else if refusal.IsError() {
			t.Queue[i].Denied = refusal.Str
		}
	}
	if r.once != nil {
		r.once.identify(s.state.DB, t.Queue)
	}
	mixed := t.Mixed()
	if mixed {
		s.execute(r)
	}
	group, possible := s.placeTransaction(r, &t)
	if !possible {
		return resp.Error(routing.CrossSlot)
	}
	spec, args := s.encodeTransaction(&t, group)
	if r.once != nil {
		r.once.identify(s.state.DB, t.Queue) // encoding has marked the logged subscriptions
	}
	if spec.Flags&commands.Write != 0 && size(args) > s.node.MaxCommand { // with the watched keys and ACL rules
		return resp.Error("EXECABORT Transaction discarded because of: " + txn.TooLarge(s.node.MaxCommand))
	}
	if routed := s.router.Layout; !r.fits(spec, args) {
		if s.execute(r); s.router.Layout != routed {
			if group, possible = s.placeTransaction(r, &t); !possible {
				return resp.Error(routing.CrossSlot)
			}
		}
	}
	s.h.crossSlot.Transaction(&t, s.isStrict())
	r.stats.Note(exec, []string{"EXEC"})
	for _, q := range t.Queue {
		if q.Spec.Conn == nil && q.Denied == "" { // local commands are counted when they run
			r.stats.Note(q.Spec, q.Args)
		}
	}
	r.count(spec, args)
	if mixed {
		s.execMixed(r, t, group, spec, args)
		return resp.OK
	}
	st := step{spec: spec, args: args, tx: t}
	r.addTo(&st, group, spec, args)
	r.put(st)
	return resp.OK
}

// placeTransaction returns the group of a transaction, or routing.NoGroup if it runs across groups.
func (s *Session) placeTransaction(r *run, t *txn.Transaction) (group int, possible bool) {
	if group, one := r.groupOf(t); one {
		return group, true
	}
	return routing.NoGroup, s.mayCrossWith(t)
}

func (c *connection) mayCrossWith(t *txn.Transaction) bool {
	return c.mayCross() && !slices.ContainsFunc(t.Queue, func(q txn.Command) bool { return iterates(q.Spec) })
}

// addTo makes a step run a call in a group or, for routing.NoGroup, across groups.
func (r *run) addTo(st *step, group int, spec *commands.Spec, args []string) {
	if group == routing.NoGroup {
		r.cross(st, spec, args)
	} else {
		st.Ref = r.Add(group, spec, args)
	}
}

// groupOf finds the group of the current command's transaction. With ONCE, one without keys
// runs in the group of its session.
func (r *run) groupOf(t *txn.Transaction) (group int, one bool) {
	group = routing.NoGroup
	if r.once != nil {
		group = r.exec.router.Owner(r.once.Slot)
	}
	return t.Group(r.exec.router, group)
}

func (s *Session) encodeTransaction(t *txn.Transaction, group int) (*commands.Spec, []string) {
	args := t.Encode(s.state.DB, func(q *txn.Command, readOnly bool) (args []string) {
		if q.Spec.Data != nil {
			_, args = s.auth.wrap(s.auth.judge, q.Spec, q.Args, readOnly)
		} else if group != routing.NoGroup {
			args = s.node.PubSub.Ahead(s.client, group, s.client.Author(s.number), q.Spec, q.Args)
		}
		return args
	})
	return s.node.Table.Lookup(args[0]), args
}

// execMixed executes a transaction, and runs its local commands in their order.
func (s *Session) execMixed(r *run, t txn.Transaction, group int, spec *commands.Spec, args []string) {
	tracking, exec := s.startTracking(t.Queue), r.call(spec, args)
	across := func(failure string) fanout.Result {
		if !s.mayCrossWith(&t) {
			return fanout.Result{Reply: resp.Error(failure)}
		}
		exec.spec, exec.args = s.encodeTransaction(&t, routing.NoGroup)
		exec.script = commands.ScriptPosition(exec.spec, exec.args)
		return r.across(exec)
	}
	resend := func() (fanout.Ref, bool) {
		group, one := r.groupOf(&t)
		if !one {
			return fanout.Ref{}, false
		}
		spec, args := s.encodeTransaction(&t, group)
		return r.Add(group, spec, args), true
	}
	complete := func(result fanout.Result) resp.Reply {
		reply, failures := result.Reply, s.node.failures()
		if result.Err != nil {
			if failures.Unknown(result.Err) && slices.ContainsFunc(t.Queue, func(q txn.Command) bool { return q.Logged }) {
				s.end() // its subscriptions are unknown too
			}
			reply = failures.Reply(result.Err, spec.Flags&commands.Write != 0)
		} else if reply.Kind == resp.ArrayKind { // else a watched key has changed
			reply = resp.Array(t.Merge(reply.Elems, func(q *txn.Command) resp.Reply { return s.localInTransaction(r, q) })...)
			r.stats.ErrorsInside(t.Queue, reply.Elems)
		}
		if s.reads.EndCaching(); tracking != nil && reply.Kind != resp.ArrayKind {
			s.local(tracking, []string{"CLIENT", "TRACKING", "OFF"})
		}
		return reply
	}
	f := &followUp{run: r, resend: resend, complete: complete, across: across, separated: routing.CrossSlot}
	if group != routing.NoGroup {
		f.ref, f.separated = r.Add(group, spec, args), ""
	}
	r.put(step{spec: spec, many: f})
	s.execute(r)
}

func (s *Session) localInTransaction(r *run, q *txn.Command) resp.Reply {
	if r.stats.Note(q.Spec, q.Args); q.Early != nil {
		return *q.Early
	}
	reply := s.local(q.Spec, q.Args)
	if q.Spec.Flags&commands.PubSub != 0 {
		s.recheckChannels(s.auth.judge, q.Spec, q.Args)
	}
	return reply
}

// startTracking runs a transaction's CLIENT TRACKING commands before its data commands if the client
// does not track yet, because keys must be registered before they are read. If that turns tracking
// on, it returns their row.
func (s *Session) startTracking(queue []txn.Command) *commands.Spec {
	if s.reads.Active() {
		return nil
	}
	first := len(queue)
	for i, q := range queue {
		if q.Spec.Is(trait.SetsTracking) && q.Denied == "" {
			queue[i].Early, first = new(s.local(q.Spec, q.Args)), min(first, i)
		}
	}
	if !s.reads.Active() {
		return nil
	}
	s.reads.AddQueue(s.number, queue[first:])
	return queue[first].Spec
}
