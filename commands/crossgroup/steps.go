package crossgroup

import (
	"slices"
	"strconv"

	"coordd/commands"
	"coordd/internal/logcmd"
	"coordd/internal/once"
	"coordd/internal/resputil"
	"coordd/internal/slots"
	"coordd/resp"
	"coordd/store"
)

// ReadyName is a read without arguments that replies 1 if its group can apply the steps.
const ReadyName = logcmd.TxnReady

var notYet = resp.Simple("WAIT")

// entry is how a claim enters the queues.
type entry uint8

const (
	inTurn    entry = iota // it waits for older ones
	ifFree                 // it leaves nothing behind unless it is granted at once
	extending              // the same, but ahead of all that wait: it has keys out of order already
	entered                // not at all, since a hold step was granted
)

// claim is the argument of a hold step.
type claim struct {
	terms
	Entry   entry
	Age     int64 // of the request, in milliseconds
	Watched []commands.Watched
	Probes  []commands.Call

	// With V4.
	// Seen is the reading of the other groups, for the decider. It fixes a time if Timed is set, and
	// turns the transaction down if Untorn is set and the reading is torn.
	Seen          reading
	Timed, Untorn bool
}

func (cl *claim) fields(c *codec) {
	cl.terms.fields(c)
	number(c, &cl.Entry)
	number(c, &cl.Age)
	list(c, &cl.Watched, c.watched)
	if list(c, &cl.Probes, c.call); cl.V4 {
		number(c, &cl.Seen.Now)
		number(c, &cl.Seen.Deadline)
		c.flags(&cl.Timed, &cl.Untorn)
	}
}

// Commands returns the internal commands of this package. table returns the table that they become
// part of.
func Commands(table func() *commands.Table) commands.Group {
	row := func(name string, arity int, flags commands.Flags, summary string, run func(machine, []string) resp.Reply) commands.Spec {
		return commands.Spec{
			Name: name, Arity: arity, Flags: flags | commands.Internal, Since: "coordd", Summary: summary,
			Data: func(tx *store.Tx, args []string) resp.Reply {
				return run(machine{table(), tx, recordsOf(tx)}, args[1:])
			},
		}
	}
	const step = commands.Write | commands.SinceV3 // the others also serve reads, of a group that is still being upgraded
	return commands.Group{Name: "crossgroup", Specs: []commands.Spec{
		row(logcmd.TxnHold, 2, step, "Holds keys for a transaction.", machine.hold),
		row(logcmd.TxnDecide, -3, step, "Commits a transaction.", machine.decide),
		row(logcmd.TxnFinish, -3, step, "Runs a group's part of a committed transaction.", machine.finish),
		row(logcmd.TxnRecord, 3, step, "Records the reply to a transaction for ONCE.", machine.recordReply),
		row(logcmd.TxnDrop, -2, step, "Aborts or forgets transactions.", machine.drop),
		row(logcmd.TxnRenew, 2, step, "Keeps a transaction from being recovered.", machine.renew),
		row(logcmd.TxnResolve, 3, step, "Returns the outcome of a transaction, or rules one out.", machine.resolve),
		row(logcmd.TxnExpire, 3, step, "Drops an abandoned transaction.", machine.expire),
		row(ReadyName, 1, commands.Read, "Tells whether the group can apply these steps.", machine.canApply),
		row(logcmd.TxnPart, -2, commands.Write, "Runs a group's part of one command.", machine.part),
		row(logcmd.TxnWithin, -3, commands.Read, "Runs a read with a smaller memory budget.", machine.within),
		row(logcmd.TxnAt, -3, step, "Runs a part at the time of its transaction.", machine.at),
		row(logcmd.TxnReading, -1, commands.Read, "Returns the time, and the next deadline of keys.", machine.read),
		row(logcmd.TxnPause, 2, step, "Stops the lease clock during a slow script.", machine.pause),
		row(logcmd.TxnReserve, 2, step, "Holds the free keys of a batch of pipelines.", machine.reserve),
		row(logcmd.TxnPipelines, -1, step, "Runs a group's part of a batch of pipelines.", machine.pipelines),
		row(logcmd.TxnNext, 1, step, "Separates two commands that ran on copies.", machine.next),
		row(logcmd.TxnRemember, 3, step, "Records the reply to a command that ran on copies, for ONCE.", machine.remember),
		row(logcmd.TxnExport, 2, commands.Read, "Returns copies of keys.", machine.export),
		row(logcmd.TxnUsed, 4, commands.Read, "Counts the accesses of a read that ran on copies.", machine.used),
		row(logcmd.TxnImport, 3, step, "Applies what a command has changed in a copy.", machine.importCopy),
		row(logcmd.TxnEvent, -4, step, "Emits a keyspace event of a command that ran on copies.", machine.event),
	}}
}

// machine is the state machine of one group, during one step. It is deterministic.
type machine struct {
	table *commands.Table
	tx    *store.Tx
	records
}

func (m machine) canApply([]string) resp.Reply {
	return resp.Bool(m.tx.FeatureVersion() >= store.FeatureV3)
}

func (m machine) hold(args []string) resp.Reply {
	c := decode[claim](args[0])
	r, refusal := m.enter(c)
	if r == nil {
		return refusal
	}
	replies := []resp.Reply{resp.Bool(commands.Unchanged(m.tx, c.Watched))}
	for _, probe := range c.Probes { // they count as no read, and miss no key
		reply := m.table.Lookup(probe.Args[0]).Data(m.tx.On(probe.DB), probe.Args)
		m.tx.Done()
		replies = append(replies, reply)
	}
	if m.grant(r, c); c.Timed {
		replies = append(replies, m.read(c.Keys))
	}
	return resp.Array(replies...)
}

// enter returns the record of a claim whose turn it is, or else the reply to the step. The record is
// not stored yet if it is new.
func (m machine) enter(c *claim) (*record, resp.Reply) {
	if slices.ContainsFunc(c.Keys, func(key string) bool { return !m.tx.Serves(key) }) {
		return nil, commands.WrongGroup()
	}
	r := m.get(c.ID)
	if c.Entry == extending {
		barrier, _ := m.queue(commands.AllKeys).first(exclusive)
		if slices.ContainsFunc(c.Keys, m.tx.Held) || r == nil && barrier != nobody {
			return nil, notYet
		}
	}
	if r == nil {
		r = &record{terms: c.terms, Seq: position(m.tx, c.Age)}
		if len(r.Keys)+len(r.Awaits) == 0 {
			r.Keys = []string{r.ID} // slot moves and backups wait while the store holds anything
		}
	}
	switch m.enqueueBatches(r); {
	case c.Entry == extending, m.ready(r):
		return r, resp.Reply{}
	case c.Entry == inTurn:
		m.enqueue(r)
		m.put(r)
	}
	return nil, notYet
}

// grant holds the keys of a record that enter has returned.
func (m machine) grant(r *record, c *claim) {
	if c.Entry == extending && r.Version > 0 {
		if r.Keys = append(r.Keys, c.Keys...); r.V4 && r.Phase == holding { // the others are in place
			added := *r
			added.Keys = c.Keys
			m.holdKeys(&added)
			m.enqueue(&added)
			m.put(r)
			return
		}
	}
	if len(r.Awaits) == 0 {
		if r.Phase == waiting {
			r.Phase, r.HeldAt = holding, m.tx.LogTime()
		}
		m.holdKeys(r)
	}
	m.promote(r)
	m.put(r)
}

func (m machine) holdKeys(r *record) {
	for _, key := range r.heldKeys() {
		if r.ReadOnly {
			m.tx.HoldForReading(key)
		} else {
			m.tx.Hold(key)
		}
	}
	if r.All && r.V4 {
		m.tx.HoldKeyspace(r.ReadOnly)
	}
}

func (m machine) decide(args []string) resp.Reply {
	c, part := decode[claim](args[0]), args[2:]
	r := m.get(c.ID)
	switch epoch := m.epoch(); {
	case r != nil && r.Phase == applied:
		return resp.Null
	case c.Epoch < epoch, c.Entry == entered && r == nil:
		return resp.Int(int64(epoch))
	}
	if c.Entry != entered {
		var refusal resp.Reply
		if r, refusal = m.enter(c); r == nil {
			return refusal
		}
		if !commands.Unchanged(m.tx, c.Watched) {
			return resp.NullArray
		}
	}
	o, logged := decode[outcome](args[1]), args[1]
	if c.Timed {
		if c.Seen.add(readingOf(m.tx, c.Keys)); c.Untorn && c.Seen.torn() {
			return resp.Bool(false)
		}
		o.Time = c.Seen.Now
		logged = encode(o)
	}
	m.db.Set(outcomePrefix+c.ID, logged)
	reply := m.apply(r, timed(part, o.Time), o.Once != "")
	if m.put(r); c.Timed {
		return resp.Array(reply, resp.Int(o.Time))
	}
	return resp.Array(reply)
}

func (m machine) finish(args []string) resp.Reply {
	r, keep := m.get(args[0]), args[1] != ""
	if r == nil || r.Phase != holding {
		if wire, kept := m.text(repliesPrefix + args[0]); kept {
			return resputil.Recorded(wire)
		}
		return resp.Null
	}
	reply := m.apply(r, args[2:], keep)
	if keep {
		m.put(r)
	} else {
		m.delete(r.ID)
	}
	return reply
}

// apply runs a group's part, and releases all but the ONCE request.
func (m machine) apply(r *record, part []string, keepReply bool) resp.Reply {
	reply := m.release(r, part)
	r.Phase, r.Keys, r.Requests, r.All = applied, nil, nil, false
	m.holdKeys(r)
	if m.enqueue(r); keepReply {
		m.db.Set(repliesPrefix+r.ID, string(reply.Append(nil, resp.Wire)))
	}
	return reply
}

// release takes a record out of the queues and runs its part, if any, on the keys as they were held.
func (m machine) release(r *record, part []string) resp.Reply {
	if r.Version > 0 {
		m.dequeue(r)
	}
	if r.Batch {
		m.releaseBatch(r)
	}
	var deferred []string
	asOf := m.tx.LogTime()
	if r.Phase != waiting {
		if asOf = r.HeldAt; r.All && r.V4 {
			if m.tx.UnholdKeyspace(); !r.ReadOnly {
				m.db.Set(flushesKey, strconv.FormatUint(m.counter(flushesKey)+1, 10))
			}
		}
		keys := r.heldKeys()
		for i, key := range keys {
			m.tx.WarmAhead(keys, i)
			if text := m.tx.Unhold(key); text != "" {
				deferred = append(deferred, text)
			}
		}
	}
	reply := resp.Array()
	m.tx.AsOf(asOf, func() {
		if m.tx.Done(); len(part) > 0 {
			reply = m.table.RunPerCommand(m.tx, part)
			m.tx.Done()
		}
		for _, text := range deferred {
			m.table.RunDeferred(m.tx, text)
		}
	})
	return reply
}

func (m machine) recordReply(args []string) resp.Reply {
	if r := m.get(args[0]); r != nil && r.Once != "" && (r.Phase == applied || r.V4) {
		if request := commands.DecodeOnce(r.Once); args[1] != "" {
			request.Record(m.tx, resputil.Recorded(args[1]))
			if request.Waits && m.tx.FeatureVersion() >= store.FeatureV5 {
				m.tx.Emit(once.Replied{ID: request.ID()})
			}
		}
		m.release(r, nil)
		if r.Once = ""; r.Phase == applied {
			m.put(r)
		} else { // the group has no part
			m.delete(r.ID)
		}
	}
	return resp.OK
}

func (m machine) drop(ids []string) resp.Reply {
	for _, id := range ids {
		if r := m.get(id); r != nil {
			m.release(r, nil)
			m.delete(id)
		}
	}
	return resp.OK
}

func (m machine) renew(args []string) resp.Reply {
	r := m.get(args[0])
	if r == nil {
		return resp.Int(0)
	}
	m.put(r)
	return resp.Int(1)
}

func (m machine) resolve(args []string) resp.Reply {
	if outcome, decided := m.text(outcomePrefix + args[0]); decided {
		return resp.Bulk(outcome)
	}
	epoch, _ := strconv.ParseUint(args[1], 10, 64)
	m.raiseEpoch(epoch)
	return resp.Null
}

func (m machine) expire(args []string) resp.Reply {
	if r := m.get(args[0]); r != nil && strconv.FormatUint(r.Version, 10) == args[1] {
		return m.drop(args[:1])
	}
	return resp.OK
}

// part runs a command on the given slots, or on its keys if there are none. Without a command it only
// checks the slots. No limit applies to a write, because the other groups run their parts too.
func (m machine) part(args []string) (reply resp.Reply) {
	run := func() {
		if len(args) == 1 {
			reply = resp.OK
		} else if spec, _ := m.table.Resolve(args[1:]); spec != nil && spec.Flags&commands.Write != 0 {
			reply = spec.Run(m.tx, args[1:])
		} else {
			reply = m.table.Run(m.tx, args[1:])
		}
	}
	if args[0] == "" {
		run()
	} else if set, err := slots.Parse(args[0]); err != nil || m.tx.Within(set, run) != set {
		return commands.WrongGroup()
	}
	return reply
}

func (m machine) within(args []string) resp.Reply {
	m.tx.Cost().Budget, _ = strconv.Atoi(args[0])
	return m.table.RunPerCommand(m.tx, args[1:])
}
