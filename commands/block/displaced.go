package block

import (
	"context"
	"slices"
	"time"

	"coordd/commands"
	"coordd/commands/shard"
	"coordd/internal/wait"
	"coordd/resp"
	"coordd/ring"
	"coordd/store"
)

// displaced is the outcome of a client that is still blocked, but has no record and no
// reader: its keys are in several groups, or its XREAD must run elsewhere.
func displaced() resp.Reply { return commands.WrongGroup() }

func isDisplaced(reply resp.Reply) bool { return commands.IsWrongGroup(reply) }

// displacedClient watches its keys from its own node. While they are in several groups, it runs its
// command on one key at a time, so it cannot get two results. That keeps the escrow, and does not make
// the consumers of a queue take turns. A transaction runs what must see all keys at once.
type displacedClient struct {
	b       *Blocker
	s       *sleeper
	db      int
	args    []string
	gone    func() <-chan struct{}
	watcher *watcher
	touched map[*group]func() // releases WantTouched
	poll    bool              // the next look must not wait for a key to change
	first   bool              // its command has not run yet
	request string            // the ID of its ONCE request if it may run transactions, or ""
}

// checkOptions returns the error of a pop with bad options, which would otherwise wait for its keys
// before it ran. On an empty keyspace a pop has no other errors.
func (b *Blocker) checkOptions(spec *commands.Spec, args []string) resp.Reply {
	if spec.Name != "blmpop" && spec.Name != "bzmpop" && spec.Name != "blmove" {
		return resp.Reply{}
	}
	run := commands.ScratchRun{Call: commands.Call{Args: args}}
	reply, _, _ := b.table().RunScratch(store.NewScratch(ring.SlotOf, func(store.Need) {}), run, func(*store.Tx) {})
	return reply
}

// pinnedAcross is pinned for streams in several groups.
func pinnedAcross(spec *commands.Spec, args []string, try tryFunc) ([]string, error) {
	keys := slices.Collect(spec.Keys.In(args))
	args = slices.Clone(args)
	for _, at := range keys {
		if id := at + len(keys); args[id] == "$" {
			top, err := try([]string{"XREVRANGE", args[at], "+", "-", "COUNT", "1"}, false)
			if err != nil {
				return nil, err
			}
			if args[id] = "0-0"; len(top.Elems) > 0 {
				args[id] = top.Elems[0].Elems[0].Str
			}
		}
	}
	return args, nil
}

// awaitDisplaced returns the outcome of a displaced client.
func (b *Blocker) awaitDisplaced(s *sleeper, db int, args []string, gone func() <-chan struct{}) (resp.Reply, error) {
	return (&displacedClient{b: b, s: s, db: db, args: args, gone: gone}).await(s.interrupted(gone))
}

func (d *displacedClient) await(why cause) (resp.Reply, error) {
	b, s := d.b, d.s
	d.watcher, d.touched = &watcher{queues: queuesOf(b.table(), d.db, d.args), changed: wait.NewSignal()}, map[*group]func(){}
	b.touches.watch(d.watcher)
	defer b.touches.stop(d.watcher)
	defer d.releaseTouched()
	if once := commands.DecodeRequest(d.args).Once; once != "" && s.try != nil {
		d.request = commands.DecodeOnce(once).ID()
		b.attempts.begin(d.request, d.watcher)
		defer b.attempts.end(d.request, d.watcher)
	}
	for ; why == answered || why == timedOut; why = d.sleep() {
		if why == timedOut {
			s.setAlarm(0)
		}
		if reply, err := d.look(why == timedOut); !isDisplaced(reply) {
			return reply, err
		}
		if why == timedOut {
			break
		}
	}
	if why == left && s.spec.Flags&commands.Write != 0 {
		return resp.Reply{}, errLeft
	}
	return b.nothing(s, why), nil
}

func (d *displacedClient) sleep() cause {
	if why := d.s.interrupted(d.gone); why != answered {
		return why // even if its keys change all the time
	}
	if d.poll {
		defer time.AfterFunc(rerouteAfter, d.watcher.changed.Notify).Stop()
	}
	return d.s.sleep(d.watcher.changed, d.gone)
}

// look returns the client's outcome, or displaced if there is none yet. If its keys are
// in one group, it waits in their queues. last says that its time is over.
func (d *displacedClient) look(last bool) (resp.Reply, error) {
	b, m, once := d.b, d.b.node.Cluster.Map(), d.request != ""
	if once && !b.attempts.isLatest(d.request, d.watcher) {
		return errSuperseded, nil
	}
	if g := b.groupOf(m, d.args); g != nil && !d.first {
		return d.lookIn(g, last)
	}
	d.poll = commands.ClaimProbe(d.s.spec, d.s.args) != nil
	parts := splitByKey(d.s.spec, d.args)
	for _, part := range parts {
		d.wantTouched(d.home(m, part))
	}
	if d.s.again != nil {
		d.s.again()
	}
	first, streams := d.first, b.table().GroupOf(d.s.spec) == "stream"
	if d.first = false; first && streams || once && (last || first && d.untried(m) != 1) {
		return d.try(d.args, last)
	}
	for from := 0; from < len(parts); from++ {
		var reply resp.Reply
		switch from, reply = d.find(m, parts, from, first); {
		case from < 0:
			return d.beforeSleep(m, first)
		case d.s.served:
			return reply, nil
		case d.s.try != nil && (once && streams || reply.Int < 0 || reply.Int == 0 && !once || b.groupOf(m, parts[from]) == nil):
			return d.try(d.args, last)
		case once:
			if reply, err := d.try(parts[from], false); !isDisplaced(reply) {
				return reply, err
			}
			continue
		case reply.Int == 0:
			continue
		case b.groupOf(m, parts[from]) == nil: // BLMOVE, for a client that sees Redis Cluster
			d.s.served = true
			return resp.Error("CROSSSLOT Keys in request don't hash to the same slot"), nil
		}
		g := d.home(m, parts[from])
		w := b.enrollAgain(g, d.db, parts[from])
		b.timeOut(w)
		if reply, err := b.await(g, w, d.s, d.gone); !isDisplaced(reply) {
			return reply, err
		}
	}
	return d.beforeSleep(m, first)
}

// beforeSleep ends a look that has found nothing. Another attempt at a ONCE request may have taken it.
func (d *displacedClient) beforeSleep(m *shard.Map, first bool) (resp.Reply, error) {
	if d.request != "" && !first && d.untried(m) == 0 {
		return d.try(d.args, false)
	}
	return displaced(), nil
}

// lookIn is look for keys that are in one group.
func (d *displacedClient) lookIn(g *group, last bool) (resp.Reply, error) {
	b := d.b
	d.releaseTouched()
	reply, ok := d.probe(g, d.args)
	if d.poll = true; d.s.served {
		return reply, nil
	}
	if !ok && !last {
		return displaced(), nil
	}
	if d.s.spec.Flags&commands.Write == 0 {
		d.watcher.changed.Notify() // see maxKeptRead
	}
	b.touches.stop(d.watcher) // those behind it must not wait for its turn
	defer b.touches.watch(d.watcher)
	return b.await(g, b.enrollAgain(g, d.db, d.args), d.s, d.gone)
}

// find returns the first of parts, from one on, whose key has something or is held, or -1. With wrongType that
// includes a key of another type. It looks at the earlier keys again after it has found one, so that
// it does not prefer a later key to one that was filled before, or by the same transaction.
func (d *displacedClient) find(m *shard.Map, parts [][]string, from int, wrongType bool) (at int, found resp.Reply) {
	at = -1
	for pass, end := 0, len(parts); pass == 0 || pass == 1 && at > from; pass, end = pass+1, at {
		for i := from; i < end; i++ {
			reply, ok := d.probe(d.home(m, parts[i]), parts[i])
			if d.s.served {
				return i, reply
			}
			_, held := commands.HeldName(reply)
			if d.poll = d.poll || !ok; held || reply.Int > 0 || reply.Int < 0 && wrongType {
				at, found = i, reply
				break
			}
		}
	}
	return at, found
}

// untried returns the reply of untriedName for the client's ONCE request, or -1 if its group cannot answer.
func (d *displacedClient) untried(m *shard.Map) int64 {
	once := commands.DecodeRequest(d.args).Once
	reply, err := d.b.group(m.Owner(commands.DecodeOnce(once).Slot)).query(0, []string{untriedName, once})
	if err != nil {
		d.poll = true
		return -1
	}
	return reply.Int
}

// try runs the command, or its form for one key, as a transaction.
func (d *displacedClient) try(args []string, last bool) (resp.Reply, error) {
	reply, err := d.s.try(commands.DecodeRequest(args).Leased, last)
	if err == nil && isNothing(reply) {
		return displaced(), nil
	}
	d.s.served = true
	return reply, err
}

func (d *displacedClient) home(m *shard.Map, args []string) *group {
	return d.b.group(m.Owner(homeSlot(d.b.table(), args)))
}

// groupOf returns the group that owns all keys of a command, or nil.
func (b *Blocker) groupOf(m *shard.Map, args []string) *group {
	owner := m.Owner(homeSlot(b.table(), args))
	for slot := range keySlots(b.table(), args) {
		if m.Owner(slot) != owner {
			return nil
		}
	}
	return b.group(owner)
}

// probe runs coordd.probe for a write. An XREAD runs itself, and may serve the client.
// ok is false if the group cannot answer.
func (d *displacedClient) probe(g *group, args []string) (reply resp.Reply, ok bool) {
	writes := d.s.spec.Flags&commands.Write != 0
	if writes {
		args = probeCommand(args)
	}
	reply, err := g.query(d.db, args)
	if err != nil || commands.IsWrongGroup(reply) {
		return reply, false
	}
	d.s.served = !writes && !isNothing(reply) && !reply.IsError()
	return reply, true
}

// confirmTouchedWithin bounds the wait for a group in wantTouched, so that one that is down does not
// delay a client by a further request timeout.
const confirmTouchedWithin = time.Second

// wantTouched makes a group report the keys that change from now on. Until it has confirmed that, the
// client polls.
func (d *displacedClient) wantTouched(g *group) {
	if d.touched[g] != nil {
		return
	}
	ctx, cancel := context.WithTimeout(d.b.ctx, confirmTouchedWithin)
	defer cancel()
	release := g.WantTouched()
	if _, err := g.ReadIndex(ctx); err != nil {
		release()
		d.poll = true
		return
	}
	d.touched[g] = release
}

func (d *displacedClient) releaseTouched() {
	for _, release := range d.touched {
		release()
	}
	clear(d.touched)
}

// splitByKey returns a form of a command for each key that it waits on.
func splitByKey(spec *commands.Spec, signed []string) (parts [][]string) {
	if spec.Name == "blmove" || spec.Name == "brpoplpush" {
		return [][]string{signed}
	}
	args := commands.DecodeRequest(signed).Leased
	keys := slices.Collect(spec.Keys.In(args))
	head, tail := slices.Clone(signed[:len(signed)-len(args)+keys[0]]), args[keys[0]+len(keys):]
	for _, at := range keys {
		switch spec.Name {
		case "blmpop", "bzmpop":
			head[len(head)-1] = "1"
		case "xread", "xreadgroup":
			tail = []string{args[at+len(keys)]}
		}
		parts = append(parts, slices.Concat(head, args[at:at+1], tail))
	}
	return parts
}

// coordd.probe command... replies 1 if a blocked command would get a result, else -1 if a key has
// another type than it pops from, else 0.
const probeName = "coordd.probe"

func probeCommand(args []string) []string { return append([]string{probeName}, args...) }

func (b *Blocker) probe(tx *store.Tx, args []string) resp.Reply {
	found, wrongType := false, false
	for _, q := range queuesOf(b.table(), tx.DB(), args[1:]) {
		if !tx.Serves(q.key) {
			return commands.WrongGroup()
		}
		if tx.Held(q.key) {
			return commands.Held(q.key)
		}
		found = found || holds(tx, q) > 0
		wrongType = wrongType || (q.class == listClass || q.class == zsetClass) && tx.Type(q.key) != store.NoneType
	}
	if found || canClaim(b.table(), tx, args[1:]) {
		return resp.Int(1)
	}
	if wrongType {
		return resp.Int(-1)
	}
	return resp.Int(0)
}
