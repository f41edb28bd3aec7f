package commands

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"slices"
	"strings"

	"coordd/commands/core"
	"coordd/commands/internal/coordination/fence"
	"coordd/commands/trait"
	"coordd/internal/features"
	"coordd/resp"
	"coordd/store"
)

// Every replica runs a batch and keeps its replies, while all other clients wait. So apply
// stops a batch that has had its share, and defers the batches of an entry that has. Their
// senders propose the rest again. These limits are part of feature version 3.
const (
	batchWork   = core.EntryWork / 5
	batchMemory = 1 << 20 // bytes of replies and of data beyond what was sent
	entryMemory = 4 << 20
	// renewalMemory replaces batchMemory for a renewal in an entry that has used up its memory.
	renewalMemory = 4 << 10
	// largeReply is the size in bytes from which a read is left to the sender's node.
	largeReply = 64 << 10
)

// usualReply is enough bytes for the replies to most writes.
const usualReply = 16

// share is what the commands of a batch or entry have used.
type share struct{ work, memory int }

// request is one log command: a batch, or a single command that is never deferred.
type request struct {
	core.BatchHeader
	batch    bool
	position int // in the entry
	from, to int // its commands in applier.cmds
}

// applier runs the entries of an Engine. Its slices are kept for their capacity.
type applier struct {
	*Engine
	requests []request
	cmds     []core.Command
	args     []string // of all cmds

	// Of the running entry.
	root    *store.Tx
	woken   int    // see Engine.wake
	replies []byte // of the running request; its spare capacity goes to the next
	used    share

	heaviest heaviest
}

// apply runs an entry, which may have been decoded already.
func (a *applier) apply(index uint64, now int64, cmds [][]byte) (replies [][]byte, done Effects) {
	if len(a.requests) == 0 {
		a.decode(index, cmds)
	}
	defer a.forget() // the journal may abandon the entry
	a.heaviest = heaviest{}
	a.listen()
	a.root = a.store.Begin(index, now)
	a.replies, replies = make([]byte, 0, usualReply*len(a.cmds)), make([][]byte, len(cmds))
	a.store.Batch(func() {
		a.table.BeginEntry(a.root)
		a.woken, a.used = a.wake(a.root, 0), share{}
		for i := range a.requests {
			if r := &a.requests[i]; len(cmds[r.position]) > 0 { // or its client gave up before it was committed
				replies[r.position] = a.runRequest(r)
			}
		}
		if fence.Maintain(a.root) {
			a.wake(a.root, a.woken) // looking a lock up expires its overdue leases
		}
	})
	emitted := core.ExpiryEvents(a.root.Emitted(), core.EventClass(a.root.Wanted()))
	return replies, Effects{Index: index, Now: a.store.Time(), Touched: a.root.Touched(), Emitted: emitted}
}

// decode fills a.requests, in the order in which they run, and a.cmds.
func (a *applier) decode(index uint64, cmds [][]byte) {
	deferred := false
	for i, cmd := range cmds {
		r := request{batch: core.IsBatch(cmd), position: i, from: len(a.cmds)}
		if err := a.decodeRequest(&r, cmd); err != nil {
			a.onCommand(index, i)
			panic(fmt.Sprintf("entry %d, command %d: %v", index, i, err))
		}
		r.to, deferred = len(a.cmds), deferred || r.Deferrals > 0
		a.requests = append(a.requests, r)
	}
	if deferred {
		slices.SortStableFunc(a.requests, func(x, y request) int { return cmp.Compare(y.Deferrals, x.Deferrals) })
	}
}

func (a *applier) decodeRequest(r *request, b []byte) (err error) {
	var c core.Command
	switch {
	case r.batch:
		for r.BatchHeader, b, err = core.CutBatchHeader(b); len(b) > 0 && err == nil; b = b[c.Size:] {
			c, a.args, err = core.CutCommand(a.args, b)
			a.cmds = append(a.cmds, c)
		}
		return err
	case len(b) > 0: // an empty command has a place too, on which the random seeds of others depend
		c.DB, c.Args, err = core.DecodeCommand(b)
	}
	a.cmds = append(a.cmds, c)
	return err
}

// mayUndo reports whether the decoded entry may have a request that can be undone.
func (a *applier) mayUndo() bool {
	limited := a.store.FeatureVersion() >= features.V4
	var last []string
	for _, c := range a.cmds {
		if len(c.Args) == 0 || len(c.Args) == len(last) && c.Args[0] == last[0] && !isInternal(last) {
			continue
		}
		if last = c.Args; core.MayRunScript(last) || limited && a.table.mayBeUndone(last) {
			return true
		}
	}
	return false
}

func isInternal(args []string) bool { return strings.HasPrefix(args[0], "coordd.") }

func (a *applier) runRequest(r *request) (reply []byte) {
	a.onCommand(a.root.Index(), r.position)
	if r.batch {
		a.journal.Origin = r.Origin
		a.runBatch(r)
		a.journal.Origin = ""
	} else {
		a.appendReply(new(a.run(r.from)))
		a.endLogCommand()
	}
	reply, a.replies = slices.Clip(a.replies), a.replies[len(a.replies):]
	if len(reply) > largeReply {
		a.replies = nil // later replies must not keep this one in memory
	}
	return reply
}

// runBatch runs as much of a batch as its share and that of the entry allow.
func (a *applier) runBatch(r *request) {
	const outcome = 0 // its offset in the reply
	a.replies = r.AppendOutcome(a.replies, a.root.Index())
	if r.Class == core.SlowBatch && a.used.work >= core.EntryWork || r.Class != core.RenewalBatch && a.used.memory >= entryMemory {
		return
	}
	used, memory, cost := share{}, batchMemory, a.root.Cost()
	if a.used.memory >= entryMemory {
		memory = renewalMemory
	}
	for i := r.from; i < r.to && used.work < batchWork && used.memory < memory; i++ {
		ofEntry := *cost // each command has a budget of its own
		plain := !isInternal(a.cmds[i].Args)
		*cost = store.Cost{}
		cost.Budget, cost.Brief, cost.Direct, cost.Proto = r.Budget, plain, plain, int8(resp.Wire)
		reply := a.run(i)
		steps, grown, work := cost.Account.Steps, max(cost.Grown, cost.Account.Stored), workOf(cost)
		large := cost.Replies > largeReply || steps > 0 && core.IsLimitError(reply)
		repeated := large && a.isRead(i)
		a.root.EndTrialRead(repeated)
		if *cost = ofEntry; repeated {
			used.work += steps
			a.replies[outcome] |= byte(core.StoppedAtRead)
			a.endCommand()
			break
		}
		length := len(a.replies)
		a.replies = append(a.replies, 0, 0, 0, 0)
		a.appendReply(&reply)
		size := len(a.replies) - length - 4
		binary.LittleEndian.PutUint32(a.replies[length:], uint32(size))
		a.endLogCommand()
		generated := max(0, grown-a.cmds[i].Size)
		if used.memory += size + generated; generated > 0 && used.memory >= batchMemory {
			a.replies[outcome] |= byte(core.GrewData)
		}
		if work > a.heaviest.work && r.Class == core.SlowBatch {
			a.heaviest = heaviest{work, r.position, i - r.from}
		}
		used.work += work
		if reply.Kind == resp.ErrorKind && IsWrongGroup(reply) {
			break // later commands must not overtake it
		}
	}
	a.used = share{a.used.work + used.work, a.used.memory + used.memory}
}

// workOf returns the steps by which a pipeline yields, which include those that were refunded.
func workOf(cost *store.Cost) int {
	const stepsPerRemoval = 400
	return max(cost.Work+cost.Toil.Steps, cost.Account.Steps) + stepsPerRemoval*cost.Account.Refunds.Removed
}

// run runs a.cmds[i]. endCommand must follow.
func (a *applier) run(i int) resp.Reply {
	if i%WarmAtOnce == 0 {
		a.lookAhead(a.cmds[i:])
	}
	tx := a.root.On(a.cmds[i].DB)
	tx.Seed(core.Seed(tx.Index(), uint64(i)))
	spec, refusal := a.table.resolve(a.cmds[i].Args, tx.FeatureVersion())
	if spec == nil {
		return refusal
	}
	if spec.Flags&core.Read != 0 && tx.Cost().Brief && !spec.Is(trait.Script) { // runBatch may stop at it
		tx.BeginTrialRead()
	}
	return a.table.runResolved(tx, spec, a.cmds[i].Args)
}

func (a *applier) endCommand() {
	a.root.Done()
	a.woken = a.wake(a.root, a.woken)
}

// endLogCommand is endCommand for one that is not nested in another.
func (a *applier) endLogCommand() {
	a.endCommand()
	a.root.SetPart(nil)
}

// isRead reports whether a.cmds[i] can run again on the read path.
func (a *applier) isRead(i int) bool {
	spec, _ := a.table.resolvePublic(a.cmds[i].Args, a.root.FeatureVersion())
	return spec != nil && spec.Flags&core.Read != 0
}

func (a *applier) appendReply(reply *resp.Reply) {
	if size := reply.Size(); size > cap(a.replies)-len(a.replies) { // append would grow it in many small steps
		a.replies = slices.Grow(a.replies, max(size, usualReply*len(a.cmds), min(len(a.replies), batchMemory)))
	}
	a.replies = reply.Append(a.replies, resp.Wire)
}

// forget drops the references to the entry, and the slices that it has made large.
func (a *applier) forget() {
	a.requests, a.cmds, a.args, a.replies = emptied(a.requests), emptied(a.cmds), emptied(a.args), nil
}

func emptied[T any](list []T) []T {
	const keep = 16 << 10
	if cap(list) > keep {
		return nil
	}
	clear(list)
	return list[:0]
}

// BeginEntry runs the groups' hooks of that name.
func (t *Table) BeginEntry(root *store.Tx) {
	for _, f := range t.beginHooks {
		f(root)
	}
}

// commitChanges ends an atomic step: a command, transaction or script with the waiters that it
// served, or what expired at the start of an entry.
func (t *Table) commitChanges(root *store.Tx) {
	if root.HasChanges() && t.commitHook != nil {
		t.commitHook(root)
	}
}
