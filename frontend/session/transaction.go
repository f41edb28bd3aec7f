package session

import (
	"slices"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/commands/trait"
	"coordd/frontend/session/internal/routing"
	"coordd/frontend/session/internal/txn"
	"coordd/resp"
)

// Transactions returns the commands that a session runs itself.
func Transactions() core.Group {
	const flags = core.InSession | core.NoScript | core.Loading | core.Stale | core.Fast
	keys := core.Keys{First: 1, Last: -1, Step: 1}
	return core.Group{Name: "transactions", Specs: []core.Spec{
		{Name: "multi", Arity: 1, Flags: flags, Traits: trait.NotQueued | trait.KeepsCaching, Since: "1.2.0", Summary: "Starts a transaction; commands are queued until EXEC."},
		{Name: "exec", Arity: 1, Flags: flags &^ core.Fast, Traits: trait.NotQueued | trait.Exec, Since: "1.2.0", Summary: "Runs the queued commands atomically."},
		{Name: "discard", Arity: 1, Flags: flags, Traits: trait.NotQueued, Since: "2.0.0", Summary: "Cancels a transaction and drops its queued commands."},
		{Name: "watch", Arity: -2, Flags: flags, Traits: trait.NotQueued, Keys: keys, KeyMode: "RO", Since: "2.2.0", Syntax: "key [key ...]", Summary: "Makes the next EXEC abort if one of the keys changes first."},
		{Name: "unwatch", Arity: 1, Flags: flags, Since: "2.2.0", Summary: "Stops watching all keys."},
	}}
}

// transaction is the handler of the rows above.
func (s *Session) transaction(p *pipeline, spec *core.Spec, args []string) {
	s.client.Running(spec)
	reply := resp.OK
	switch spec.Name {
	case "multi":
		reply = s.tx.Multi()
	case "exec":
		if reply = s.execTransaction(p, spec); !reply.IsError() {
			return // it has added its own op
		} else if p.once != nil && reply.Str == crossSlot {
			s.reject(p, args, reply.Str)
			return
		}
	case "discard":
		reply = s.tx.Discard()
	case "watch":
		reply = s.watch(p, spec, args)
	case "unwatch":
		s.tx.End() // none is open, or it would have been queued
	}
	p.newOp(spec, args).answer(reply)
}

func (s *Session) watch(p *pipeline, spec *core.Spec, args []string) resp.Reply {
	if s.tx.Open {
		return resp.Error("ERR WATCH inside MULTI is not allowed")
	}
	s.execute(p)
	parts := newParts(&p.queue, &op{number: p.number, spec: spec, args: args, db: s.state.DB, rules: s.auth.judge})
	defer parts.wait.reset()
	reply := s.tx.Watch(args[1:], func(key string) resp.Reply { return s.exec.fanout.ReadKey(parts, commands.KeyVersion, key) })
	p.recordParts(new(parts.findings()), false) // EXEC depends on it
	return reply
}

// queue takes a command for EXEC.
func (s *Session) queue(p *pipeline, spec *core.Spec, args []string) {
	spans := !s.router.Sole && routing.SpansGroups(spec)
	switch refusal := s.tx.Reserve(args, size(args), s.node.MaxCommand); {
	case refusal != "":
		s.reject(p, args, refusal)
	case spans && iterates(spec, args) && s.exec.mayCross():
		s.reject(p, args, s.tx.Refuse(args, "CROSSSLOT '"+spec.Name+"' visits one Raft group after another, which a transaction cannot; send it outside MULTI"))
	case spans && !s.exec.mayCross():
		s.reject(p, args, s.tx.Refuse(args, "CROSSSLOT '"+spec.Name+"' runs on all Raft groups, but a transaction is limited to one"))
	default:
		s.tx.Add(spec, args, s.auth.judge)
		p.newOp(nil, nil).answer(resp.Simple("QUEUED"))
	}
}

// execTransaction adds the transaction to the queue as one op, or returns an error. A command that
// is no longer authorized, or whose lease has ended, is left out and gets its error in EXEC's reply.
func (s *Session) execTransaction(p *pipeline, exec *core.Spec) resp.Reply {
	t, refusal := s.tx.Take()
	if refusal.IsError() {
		return refusal
	}
	var leases []string // that are confirmed
	for i := range t.Queue {
		q := &t.Queue[i]
		if q.Denied = s.auth.authorizeQueued(q); q.Denied != "" || !s.exec.needsLease(q.Spec, q.Args) || slices.Contains(leases, q.Args[2]) {
			continue
		}
		switch refusal, err := s.exec.confirmLease(s.auth.judge, q.Args); {
		case err != nil:
			p.fail(1<<s.router.GroupOfKey(q.Args[2]), err, false)
			return s.node.failures().Reply(err, false)
		case refusal.IsError():
			q.Denied = refusal.Str
		default:
			leases = append(leases, q.Args[2])
		}
	}
	if p.once != nil {
		p.once.identify(s.state.DB, t.Queue)
	}
	mixed := t.Mixed()
	if mixed {
		s.execute(p)
	}
	o := s.newOp(p, s.node.Table.Lookup(t.Name()), nil)
	o.tx, o.leased = &t, s.router.Groups > 1
	o.renewal = renewalOfTransaction(s.node.Table, o)
	if !s.enqueue(p, o) {
		return resp.Error(crossSlot)
	}
	if p.once != nil {
		p.once.identify(s.state.DB, t.Queue) // encoding has marked the logged subscriptions
	}
	if o.writes() && o.call.size > s.node.MaxCommand { // with the watched keys and ACL rules
		o.spec, o.groups = exec, 0
		o.answer(resp.Error("EXECABORT Transaction discarded because of: " + txn.TooLarge(s.node.MaxCommand)))
		return resp.OK
	}
	s.h.crossSlot.Transaction(&t, s.isStrict())
	p.stats.Note(exec, []string{"EXEC"})
	for _, q := range t.Queue {
		if q.Spec.Conn == nil && q.Denied == "" { // local commands are counted when they run
			p.stats.Note(q.Spec, q.Args)
		}
	}
	if mixed {
		o.extras = &extras{finish: s.mergeLocal(p, &t)}
		s.execute(p)
	}
	return resp.OK
}

func (x *executor) encodeTransaction(o *op) []string {
	return o.tx.Encode(o.db, func(q *txn.Command, readOnly bool) (args []string) {
		if q.Spec.Data != nil {
			_, args = x.wrap(o, q.Spec, q.Args, readOnly)
		} else if o.route == inGroup && o.groups != 0 {
			args = x.node.PubSub.Ahead(x.client, o.group(), x.client.Author(o.number), q.Spec, q.Args)
		}
		return args
	})
}

// mergeLocal returns the function that runs the local commands of a transaction, in their order, once it has its result.
func (s *Session) mergeLocal(p *pipeline, t *txn.Transaction) func(resp.Reply, error) resp.Reply {
	tracking := s.startTracking(t.Queue)
	return func(reply resp.Reply, err error) resp.Reply {
		if err != nil && s.node.failures().Unknown(err) && slices.ContainsFunc(t.Queue, func(q txn.Command) bool { return q.Logged }) {
			s.end() // its subscriptions are unknown too
		}
		if reply.Kind == resp.ArrayKind { // else it has failed, or a watched key has changed
			reply = resp.Array(t.Merge(reply.Elems, func(q *txn.Command) resp.Reply { return s.localInTransaction(p, q) })...)
		}
		if s.reads.EndCaching(); tracking != nil && reply.Kind != resp.ArrayKind {
			s.local(tracking, []string{"CLIENT", "TRACKING", "OFF"})
		}
		return reply
	}
}

func (s *Session) localInTransaction(p *pipeline, q *txn.Command) resp.Reply {
	if p.stats.Note(q.Spec, q.Args); q.Early != nil {
		return *q.Early
	}
	reply := s.local(q.Spec, q.Args)
	if q.Spec.Flags&core.PubSub != 0 {
		s.recheckChannels(s.auth.judge, q.Spec, q.Args)
	}
	return reply
}

// startTracking runs a transaction's CLIENT TRACKING commands before its data commands if the client
// does not track yet, because keys must be registered before they are read. If that turns tracking
// on, it returns their row.
func (s *Session) startTracking(queue []txn.Command) *core.Spec {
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
