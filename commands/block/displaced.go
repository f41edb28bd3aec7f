package block

import (
	"context"
	"slices"
	"time"

	"coordd/commands"
	"coordd/commands/shard"
	"coordd/internal/wait"
	"coordd/resp"
	"coordd/store"
)

// displaced is the outcome of a client that is still blocked, but has no record and no
// reader: a move has separated its keys, or its XREAD must run elsewhere.
func displaced() resp.Reply { return commands.WrongGroup() }

func isDisplaced(reply resp.Reply) bool { return commands.IsWrongGroup(reply) }

// displacedClient watches its keys from its own node. While they are in several groups,
// it runs its command on one key at a time, so it cannot get two results.
type displacedClient struct {
	b       *Blocker
	s       *sleeper
	db      int
	args    []string
	gone    func() <-chan struct{}
	changed wait.Signal       // signals the next look
	touched map[*group]func() // releases WantTouched
	poll    bool              // the next look must not wait for a key to change
}

// awaitDisplaced returns the outcome of a displaced client.
func (b *Blocker) awaitDisplaced(s *sleeper, db int, args []string, gone func() <-chan struct{}) (resp.Reply, error) {
	changed, stop := b.touches.watch(queuesOf(b.table(), db, args))
	defer stop()
	d := &displacedClient{b: b, s: s, db: db, args: args, gone: gone, changed: changed, touched: map[*group]func(){}}
	defer d.releaseTouched()
	why := s.interrupted(gone)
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
		defer time.AfterFunc(rerouteAfter, d.changed.Notify).Stop()
	}
	return d.s.sleep(d.changed, d.gone)
}

// look returns the client's outcome, or displaced if there is none yet. If its keys are
// in one group, it waits in their queues. last says that its time is over.
func (d *displacedClient) look(last bool) (resp.Reply, error) {
	b, m := d.b, d.b.node.Cluster.Map()
	if g := d.groupOf(m, d.args); g != nil {
		d.releaseTouched()
		reply, ok := d.probe(g, d.args)
		if d.poll = true; d.s.served {
			return reply, nil
		}
		if !ok && !last {
			return displaced(), nil
		}
		if d.s.spec.Flags&commands.Write == 0 {
			d.changed.Notify() // see maxKeptRead
		}
		return b.await(g, b.enrollAgain(g, d.db, d.args), d.s, d.gone)
	}
	d.poll = commands.ClaimProbe(d.s.spec, d.s.args) != nil
	for _, part := range splitByKey(d.s.spec, d.args) {
		g := b.group(m.Owner(homeSlot(b.table(), part)))
		d.wantTouched(g)
		reply, ok := d.probe(g, part)
		switch {
		case d.s.served:
			return reply, nil
		case !ok:
			d.poll = true
		case reply.Int == 0:
		case d.groupOf(m, part) == nil: // BLMOVE cannot be atomic any more
			d.s.served = true
			return resp.Error("CROSSSLOT Keys in request don't hash to the same slot"), nil
		default:
			w := b.enrollAgain(g, d.db, part)
			b.timeOut(w)
			if reply, err := b.await(g, w, d.s, d.gone); !isDisplaced(reply) {
				return reply, err
			}
		}
	}
	return displaced(), nil
}

// groupOf returns the group that owns all keys of a command, or nil.
func (d *displacedClient) groupOf(m *shard.Map, args []string) *group {
	owner := m.Owner(homeSlot(d.b.table(), args))
	for slot := range keySlots(d.b.table(), args) {
		if m.Owner(slot) != owner {
			return nil
		}
	}
	return d.b.group(owner)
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

// wantTouched makes a group report the keys that change from now on.
func (d *displacedClient) wantTouched(g *group) {
	if d.touched[g] != nil {
		return
	}
	ctx, cancel := context.WithTimeout(d.b.ctx, commands.StaleAfter)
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

// coordd.probe command... replies 1 if a blocked command would get a result, else 0.
const probeName = "coordd.probe"

func probeCommand(args []string) []string { return append([]string{probeName}, args...) }

func (b *Blocker) probe(tx *store.Tx, args []string) resp.Reply {
	found := false
	for _, q := range queuesOf(b.table(), tx.DB(), args[1:]) {
		if !tx.Serves(q.key) {
			return commands.WrongGroup()
		}
		found = found || holds(tx, q) > 0
	}
	if found || canClaim(b.table(), tx, args[1:]) {
		return resp.Int(1)
	}
	return resp.Int(0)
}
