package crossgroup

import (
	"slices"
	"strconv"

	"coordd/commands"
	"coordd/commands/state/once"
	"coordd/internal/features"
	"coordd/internal/logcmd"
	"coordd/internal/resputil"
	"coordd/resp"
)

var notYet = resp.Simple("WAIT")

// MustWait reports whether the reply to Hold or Decide says that it is not the claim's turn. Turn is emitted
// when it may be.
func MustWait(reply resp.Reply) bool { return reply.Kind == notYet.Kind }

// Hold returns the step that holds a claim's keys, checks WATCH and runs the probes.
func Hold(c *Claim) []string { return []string{logcmd.TxnHold, encode(c)} }

// Held is the reply to a Hold that was granted.
type Held struct {
	Unchanged bool // the watched keys
	Probes    []resp.Reply
	Seen      Reading // if the claim is Timed or StopsExpiry
}

// ParseHeld decodes it.
func ParseHeld(c *Claim, reply resp.Reply) Held {
	h := Held{Unchanged: reply.Elems[0].Int == 1, Probes: reply.Elems[1 : 1+len(c.Probes)]}
	if c.Timed || c.StopsExpiry {
		h.Seen, _ = ParseReading(reply.Elems[1+len(c.Probes)])
	}
	return h
}

func (m applier) hold(args []string) resp.Reply {
	c := decode[Claim](args[0])
	c.StopsExpiry = c.StopsExpiry && m.tx.FeatureVersion() >= features.V9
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
	m.grant(r, c)
	if c.Timed || c.StopsExpiry {
		replies = append(replies, m.read(c.Keys))
	}
	return resp.Array(replies...)
}

// enter returns the record of a claim whose turn it is, or else the reply to the step. The record is
// not stored yet if it is new.
func (m applier) enter(c *Claim) (*Record, resp.Reply) {
	if slices.ContainsFunc(c.Keys, func(key string) bool { return !m.tx.Slots().Serves(key) }) {
		return nil, commands.WrongGroup()
	}
	r := m.get(c.ID)
	if c.Entry == Extending {
		barrier, _ := m.queue(commands.AllKeys).first(exclusive)
		if slices.ContainsFunc(c.Keys, m.tx.Holds().Has) || r == nil && barrier != noPosition {
			return nil, notYet
		}
	}
	if r == nil {
		r = &Record{Terms: c.Terms, Seq: position(m.tx, c.Age)}
		if len(r.Keys)+len(r.Awaits) == 0 {
			r.Keys = []string{r.ID} // slot moves and backups wait while the store holds anything
		}
	}
	m.enqueueBatches(r)
	switch {
	case c.Entry == Extending, m.ready(r):
		return r, resp.Reply{}
	case c.Entry == InTurn:
		m.enqueue(r)
		m.put(r)
	}
	return nil, notYet
}

// grant holds the keys of a record that enter has returned.
func (m applier) grant(r *Record, c *Claim) {
	if m.tx.FeatureVersion() >= features.V9 {
		r.HeldRevision = m.tx.NextRevision()
	}
	if c.Entry == Extending && r.Version > 0 {
		r.Keys = append(r.Keys, c.Keys...)
		if r.V4 && r.Phase == Holding { // the others are in place
			added := *r
			added.Keys = c.Keys
			m.holdKeys(&added)
			m.enqueue(&added)
			m.put(r)
			return
		}
	}
	if len(r.Awaits) == 0 {
		if r.Phase == Waiting {
			r.Phase = Holding
			r.HeldAt = m.tx.Clocks().LogTime()
			if c.StopsExpiry {
				m.tx.ExpiryStop().Begin()
			}
		}
		m.holdKeys(r)
	}
	m.promote(r)
	m.put(r)
}

func (m applier) holdKeys(r *Record) {
	for _, key := range r.heldKeys() {
		if m.tx.ExpiryStop().Active() && !m.tx.Holds().Has(key) {
			m.tx.ExpiryStop().ExpireIfDue(key)
		}
		if r.ReadOnly {
			m.tx.Holds().AddForReading(key)
		} else {
			m.tx.Holds().Add(key)
		}
	}
	if r.All && r.V4 {
		m.tx.KeyspaceHold().Begin(r.ReadOnly)
	}
}

// Decide returns the step that commits a transaction at its decider, and runs that group's part, if any.
func Decide(c *Claim, o *Outcome, part []string) []string {
	return append([]string{logcmd.TxnDecide, encode(c), encode(o)}, part...)
}

// Verdict says whether a transaction has committed, or why not.
type Verdict uint8

// The verdicts.
const (
	Committed    Verdict = iota
	WatchChanged         // a watched key of the decider
	StaleEpoch           // recovery may have aborted it
	Torn                 // see Claim.Untorn
	Refused              // see Claim.Try
)

// Decision is the reply to a Decide whose turn it was.
type Decision struct {
	Verdict Verdict
	Epoch   uint64       // the decider's, with StaleEpoch
	Refusal string       // the error, with Refused
	Replies []resp.Reply // to the calls of the decider's part
	Time    int64        // that the decider has fixed, if the claim is Timed
}

// ParseDecision decodes it.
func ParseDecision(c *Claim, reply resp.Reply) Decision {
	switch reply.Kind {
	case resp.NullArrayKind:
		return Decision{Verdict: WatchChanged}
	case resp.IntKind:
		return Decision{Verdict: StaleEpoch, Epoch: uint64(reply.Int)}
	case resp.BoolKind:
		return Decision{Verdict: Torn}
	case resp.BulkKind:
		return Decision{Verdict: Refused, Refusal: reply.Str}
	}
	d := Decision{Verdict: Committed, Replies: reply.Elems[0].Elems}
	if c.Timed {
		d.Time = reply.Elems[1].Int
	}
	return d
}

func (m applier) decide(args []string) resp.Reply {
	c, part := decode[Claim](args[0]), args[2:]
	r := m.get(c.ID)
	switch epoch := m.epoch(); {
	case r != nil && r.Phase == Applied:
		return resp.Null
	case c.Epoch < epoch, c.Entry == Entered && r == nil:
		return resp.Int(int64(epoch))
	}
	if c.Entry != Entered {
		var refusal resp.Reply
		if r, refusal = m.enter(c); r == nil {
			return refusal
		}
		if !commands.Unchanged(m.tx, c.Watched) {
			return resp.NullArray
		}
	}
	if c.Try && len(part) > 0 {
		if _, refusal := m.runTrial(r, part, c.Used); refusal.IsError() {
			return resp.Bulk(refusal.Str)
		}
	}
	o, logged := decode[Outcome](args[1]), args[1]
	if c.Timed {
		c.Seen.Add(ReadingOf(m.tx, c.Keys))
		if c.Untorn && c.Seen.Torn() {
			return resp.Bool(false)
		}
		o.Time = c.Seen.Now
		logged = encode(o)
	}
	m.db.Set(outcomePrefix+c.ID, logged)
	reply := m.apply(r, timed(part, o.Time), o.Once != "")
	m.put(r)
	if c.Timed {
		return resp.Array(reply, resp.Int(o.Time))
	}
	return resp.Array(reply)
}

// Finish returns the step that runs a group's part of a committed transaction, at the decider's wall time unless
// that is 0, and releases its keys. Its reply is that of the part, or null if that is no longer known. With
// keepReply it stays known until Drop.
func Finish(id string, keepReply bool, part []string, wall int64) []string {
	keep := ""
	if keepReply {
		keep = "keep"
	}
	return append([]string{logcmd.TxnFinish, id, keep}, timed(part, wall)...)
}

func (m applier) finish(args []string) resp.Reply {
	r, keep := m.get(args[0]), args[1] != ""
	if r == nil || r.Phase != Holding {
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
func (m applier) apply(r *Record, part []string, keepReply bool) resp.Reply {
	reply := m.release(r, part)
	r.Phase = Applied
	r.Keys, r.Requests, r.All = nil, nil, false
	m.holdKeys(r)
	m.enqueue(r)
	if keepReply {
		m.db.Set(repliesPrefix+r.ID, string(reply.Append(nil, resp.Wire)))
	}
	return reply
}

// release takes a record out of the queues and runs its part, if any, on the keys as they were held.
func (m applier) release(r *Record, part []string) resp.Reply {
	if r.Version > 0 {
		m.dequeue(r)
	}
	if r.Batch {
		m.releaseBatch(r)
	}
	var deferred []string
	asOf, wasStopped := m.tx.Clocks().LogTime(), m.tx.ExpiryStop().Active()
	if r.Phase != Waiting {
		asOf = r.HeldAt
		deferred = m.unholdKeys(r)
	}
	reply := resp.Array()
	m.tx.Clocks().AsOf(asOf, func() {
		m.tx.Done()
		if len(part) > 0 {
			reply = m.table.RunPerCommand(m.tx, part)
			m.tx.Done()
		}
		for _, text := range deferred {
			m.table.RunDeferred(m.tx, text)
		}
	})
	if wasStopped && !m.tx.ExpiryStop().Active() {
		m.tx.ExpiryStop().RunScheduled()
	}
	return reply
}

// unholdKeys reverts holdKeys, and returns the commands that were deferred meanwhile.
func (m applier) unholdKeys(r *Record) (deferred []string) {
	if r.All && r.V4 {
		if text := m.tx.KeyspaceHold().End(); text != "" {
			deferred = append(deferred, text)
		}
		if !r.ReadOnly {
			m.db.Set(flushesKey, strconv.FormatUint(m.counter(flushesKey)+1, 10))
		}
	}
	keys := r.heldKeys()
	for i, key := range keys {
		m.tx.WarmAhead(keys, i)
		if text := m.tx.Holds().Remove(key); text != "" {
			deferred = append(deferred, text)
		}
	}
	return deferred
}

// RecordReply returns the step that keeps a transaction's reply for ONCE, and releases the request. wire is in
// resp.Wire form, or "" to keep nothing.
func RecordReply(id, wire string) []string { return []string{logcmd.TxnRecord, id, wire} }

func (m applier) recordReply(args []string) resp.Reply {
	r, wire := m.get(args[0]), args[1]
	awaitsReply := r != nil && r.Once != "" && (r.Phase == Applied || r.V4)
	if !awaitsReply {
		return resp.OK
	}
	if wire != "" {
		request := commands.DecodeOnce(r.Once)
		request.Record(m.tx, resputil.Recorded(wire))
		if request.Waits && m.tx.FeatureVersion() >= features.V5 {
			m.tx.Emit(once.Replied{ID: request.ID()})
		}
	}
	m.release(r, nil)
	r.Once = ""
	if r.Phase == Applied {
		m.put(r)
	} else { // the group has no part
		m.delete(r.ID)
	}
	return resp.OK
}

// Drop returns the step that deletes the records of transactions. Before Decide it aborts them.
func Drop(ids ...string) []string { return append([]string{logcmd.TxnDrop}, ids...) }

func (m applier) drop(ids []string) resp.Reply {
	for _, id := range ids {
		if r := m.get(id); r != nil {
			m.release(r, nil)
			m.delete(id)
		}
	}
	return resp.OK
}

// Renew returns the step that keeps a record from being recovered. It replies 1 if there is such a record.
func Renew(id string) []string { return []string{logcmd.TxnRenew, id} }

func (m applier) renew(args []string) resp.Reply {
	r := m.get(args[0])
	if r == nil {
		return resp.Int(0)
	}
	m.put(r)
	return resp.Int(1)
}

// Resolve returns the step that asks the decider of a record for its outcome, and rules one out if there is none.
func Resolve(r *Record) []string {
	return []string{logcmd.TxnResolve, r.ID, strconv.FormatUint(r.Epoch, 10)}
}

// ParseOutcome decodes a successful reply to Resolve. It returns nil for a transaction that can no longer commit.
func ParseOutcome(reply resp.Reply) *Outcome {
	if reply.Kind == resp.NullKind {
		return nil
	}
	return decode[Outcome](reply.Str)
}

func (m applier) resolve(args []string) resp.Reply {
	if outcome, decided := m.text(outcomePrefix + args[0]); decided {
		return resp.Bulk(outcome)
	}
	epoch, _ := strconv.ParseUint(args[1], 10, 64)
	m.raiseEpoch(epoch)
	return resp.Null
}

// Expire returns the step that drops a record, unless it has changed since.
func Expire(r *Record) []string {
	return []string{logcmd.TxnExpire, r.ID, strconv.FormatUint(r.Version, 10)}
}

func (m applier) expire(args []string) resp.Reply {
	if r := m.get(args[0]); r != nil && strconv.FormatUint(r.Version, 10) == args[1] {
		return m.drop(args[:1])
	}
	return resp.OK
}
