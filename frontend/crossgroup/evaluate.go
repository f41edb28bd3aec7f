package crossgroup

import (
	"crypto/sha1"
	"encoding/hex"
	"math"
	"slices"
	"strings"

	"coordd/commands"
	"coordd/commands/core"
	crossgroupstate "coordd/commands/state/crossgroup"
	"coordd/commands/trait"
	"coordd/resp"
	"coordd/ring"
	"coordd/store"
)

const (
	// MaxCopyBytes limits the values that a transaction copies from its groups, and its changes to them.
	MaxCopyBytes = 16 << 20
	// MaxRounds is how often a read runs again with further keys before it holds them.
	MaxRounds = 16

	// Each key or channel of an evaluation is charged for its place in the maps, the scratch store, the steps and
	// the groups' holds, and for the copies of its name there. All together may take the memory of a request,
	// up to maxNames, since more would not be held within a request timeout.
	nameOverhead, nameCopies = 1 << 10, 8
	maxNames                 = 256 << 20
	// fewNames is the charge in bytes above which the evaluations of a node take turns.
	fewNames = 2 * manyKeys * nameOverhead
)

const useHashTag = "; nothing was changed. Give its keys a common hash tag, as in {order:7}:items"

// limitError is the reply to what cannot run across groups.
type limitError string

func (e limitError) Error() string { return string(e) }

const (
	errTooLong      limitError = "ERR this command is too large for a transaction across Raft groups" + useHashTag
	errOverLimit    limitError = "CROSSSLOT this command would copy more than 16 MB between Raft groups" + useHashTag
	errTooManyNames limitError = "CROSSSLOT this command reaches more keys or channels than a transaction across Raft groups has memory for" +
		useHashTag + ", or use fewer keys for each call"
	errTooManyRounds limitError = "CROSSSLOT this command still reached new undeclared keys of other Raft groups when its time was up" + useHashTag
)

func errNotEvaluated(name string) resp.Reply {
	return resp.Error("CROSSSLOT '" + name + "' cannot share a transaction with a script or another command that " +
		"copies values between Raft groups; nothing was changed. Send it outside MULTI")
}

// evaluation runs a transaction on copies of its keys. It has no I/O.
type evaluation struct {
	table *commands.Table
	// version is the feature version of the commands. Every node must be able to apply what they write.
	version int

	needs []store.Need // all that are known, in the order in which they were found
	known map[store.Need]bool
	homes map[store.Need]int // the groups of scripts and functions
	// nameRoom is the bytes that further needs may be charged. It is negative once one has been left out.
	nameRoom int

	// Of the current attempt.
	copies    []*stateCopy
	copied    map[store.Need]bool
	bytes     int
	lastToken uint64
	// now is the wall time of all rounds. It rises only when a group joins, whose clock may be ahead.
	now    int64
	joined core.GroupSet
	// earliest is a time at which nothing in the copies has expired.
	earliest int64

	scratch  *store.Scratch
	used     map[store.Need]bool // by the last command
	imported int                 // copies
	start    *store.Savepoint    // of scratch, with those
	existing keyCounts           // of those

	// Of the current run.
	previewed keyCounts // see explorer
	unlisted  bool      // it has needed a listing that has not been read
}

// keyCounts has the number of imported keys that exist, by database.
type keyCounts [commands.Databases]int

// stateCopy is a crossgroupstate.Copy during an evaluation.
type stateCopy struct {
	*crossgroupstate.Copy
	loan store.Loan

	// After what the current round has written back.
	written []crossgroupstate.HiddenState
	patched bool
}

func newEvaluation(table *commands.Table, version, nameRoom int) *evaluation {
	e := &evaluation{table: table, version: version, nameRoom: nameRoom, known: map[store.Need]bool{}, used: map[store.Need]bool{}, homes: map[store.Need]int{}}
	e.need(store.Need{Kind: store.NeedsSettings})
	return e
}

// refusalOf returns the error for a command that needs a real group, or the zero Reply.
func refusalOf(c command) (refusal resp.Reply) {
	switch {
	case c.spec == nil, c.spec.Is(trait.ListsKeys):
	case c.spec.Flags&core.AllShards != 0, c.spec.Is(trait.PerChannel), c.spec.Is(trait.Lease) && !c.spec.Is(trait.LeaseDo):
		return errNotEvaluated(c.spec.Name)
	}
	return refusal
}

// addScript notes and returns the script or function that a command runs, if any. home has it.
func (e *evaluation) addScript(c command, home int) (script store.Need) {
	if c.spec == nil || !e.table.RunsProgram(c.spec, c.args) {
		return script
	}
	script = sourceOf(e.table, commands.DecodeRequest(c.args).Inner)
	if !e.known[script] {
		e.homes[script] = home
		e.need(script)
	}
	return script
}

// addKeys notes those that a command declares.
func (e *evaluation) addKeys(c command) {
	if len(c.keys) == 0 {
		return
	}
	kind := store.NeedsKey
	if c.spec.Flags&core.NotKeys != 0 {
		kind = store.NeedsChannel
	}
	for _, at := range c.keys {
		e.need(store.Need{Kind: kind, DB: c.DB, Name: c.args[at]})
	}
}

// sourceOf names the script or function that a command runs.
func sourceOf(table *commands.Table, args []string) store.Need {
	switch spec := table.Lookup(args[0]); {
	case spec.Is(trait.UsesFunctions):
		return store.Need{Kind: store.NeedsFunction, Name: strings.Clone(args[1])}
	case spec.Is(trait.ByDigest):
		return store.Need{Kind: store.NeedsScript, Name: strings.Clone(strings.ToLower(args[1]))}
	}
	digest := sha1.Sum([]byte(args[1]))
	return store.Need{Kind: store.NeedsScript, Name: hex.EncodeToString(digest[:])}
}

// need notes that the running command uses some state, unless there is no room for that.
func (e *evaluation) need(n store.Need) (fits bool) {
	if n.Kind != store.NeedsKey {
		n.DB = 0
	}
	if e.used[n] {
		return true
	}
	n.Name = strings.Clone(n.Name)
	if !e.known[n] {
		e.nameRoom -= nameOverhead + nameCopies*len(n.Name)
		if e.nameRoom < 0 {
			return false
		}
		e.known[n], e.needs = true, append(e.needs, n)
	}
	e.used[n] = true
	return true
}

// restart forgets the copies of an earlier attempt.
func (e *evaluation) restart(keepTime bool) {
	e.copies, e.bytes, e.lastToken, e.earliest, e.scratch, e.imported = nil, 0, 0, math.MaxInt64, nil, 0
	e.copied, e.existing = map[store.Need]bool{}, keyCounts{}
	if !keepTime {
		e.now, e.joined = 0, 0
	}
}

// complete reports whether the run has had a copy for every need, and its listings.
func (e *evaluation) complete() bool {
	return len(e.copies) == len(e.needs) && !e.unlisted && e.nameRoom >= 0
}

// missingNames returns the keys and channels that have no copy yet.
func (e *evaluation) missingNames() []string { return namesOf(e.needs[len(e.copies):]) }

// namesOf returns the keys and channels among some needs.
func namesOf(needs []store.Need) (names []string) {
	for _, n := range needs {
		if hasSlot(n) {
			names = append(names, n.Name)
		}
	}
	return names
}

func hasSlot(n store.Need) bool {
	return n.Kind == store.NeedsKey || n.Kind == store.NeedsChannel || n.Kind == store.NeedsLease
}

func (e *evaluation) shareFor(p *plan, n store.Need) *share {
	if hasSlot(n) {
		return p.share(p.groupOf(n.Name))
	}
	if home, ok := e.homes[n]; ok {
		return p.share(home)
	}
	return p.share(p.home)
}

// order adds the probes for the missing copies to a plan. limit is for all copies together.
func (e *evaluation) order(p *plan, limit int, loans func(group int) bool) (probes []crossgroupstate.Ref) {
	orders := map[*share]*crossgroupstate.Order{}
	for _, n := range e.needs[len(e.copies):] {
		if hasSlot(n) {
			p.hold(n.DB, n.Name)
		}
		s := e.shareFor(p, n)
		if orders[s] == nil {
			orders[s] = &crossgroupstate.Order{Limit: limit - e.bytes, Loans: loans(s.group)}
		}
		orders[s].Needs = append(orders[s].Needs, n)
	}
	for _, s := range p.shares {
		if o := orders[s]; o != nil {
			probes = append(probes, s.probe(0, crossgroupstate.Export(o)...))
		}
	}
	return probes
}

// accept takes the replies to those probes.
func (e *evaluation) accept(probes []crossgroupstate.Ref, probed crossgroupstate.Replies, limit int, borrow func(group int, s *stateCopy) error) error {
	for _, r := range probes {
		reply := probed.At(r)
		if reply.IsError() {
			return errOverLimit
		}
		exported := crossgroupstate.ParseExported(reply)
		if !e.joined.Has(r.Group) {
			e.now, e.joined = max(e.now, exported.Now), e.joined|1<<r.Group
		}
		e.earliest, e.lastToken = min(e.earliest, exported.Now-crossgroupstate.MaxSkew), max(e.lastToken, exported.LastToken)
		for _, c := range exported.Copies {
			s := &stateCopy{Copy: c}
			if s.Version != 0 {
				if err := borrow(r.Group, s); err != nil {
					return err
				}
			}
			e.copies, e.bytes = append(e.copies, s), e.bytes+s.Size()
			e.copied[s.Need] = true
		}
	}
	if e.bytes > limit {
		return errOverLimit
	}
	return nil
}

// result is one run of an evaluation. It counts only if the evaluation is complete afterwards: keys
// without a copy looked absent, and the run went on to find as many of them as it could.
type result struct {
	reply   resp.Reply
	effects commands.Effects
	scratch *store.Scratch
	tx      *store.Tx
	first   bool // of its round, so it includes what was due in any of the copies
}

// rewind begins a run of the commands.
func (e *evaluation) rewind(originals store.Originals) {
	if e.scratch == nil {
		e.scratch = store.NewScratch(ring.SlotOf, e.need)
		e.scratch.SetFeatureVersion(e.version)
		e.scratch.SetOriginals(originals)
	} else if e.start != nil {
		e.scratch.Rollback(e.start)
	}
	e.start = nil
	e.previewed, e.unlisted = keyCounts{}, false
	for _, s := range e.copies {
		s.written, s.patched = s.Hidden, false
	}
}

// runNext runs the next command of a round.
func (e *evaluation) runNext(run commands.ScratchRun) (r result) {
	clear(e.used)
	run.Now, run.AsOf, r.scratch = e.now, e.earliest, e.scratch
	if r.first = e.start == nil; !r.first {
		r.reply, r.effects, r.tx = e.table.ContinueScratch(r.scratch, run)
		return r
	}
	r.reply, r.effects, r.tx = e.table.RunScratch(r.scratch, run, func(tx *store.Tx) {
		tx.Copies().DrawTokens(e.lastToken)
		for _, s := range e.copies[e.imported:] {
			if s.Kind == store.NeedsKey {
				e.importKey(tx, s, &e.existing)
			}
			s.ImportHidden(e.table, tx)
		}
		e.imported, e.start = len(e.copies), e.scratch.Savepoint()
	})
	return r
}

// importKey adds a key to the scratch store, and counts it if it exists.
func (e *evaluation) importKey(tx *store.Tx, s *stateCopy, counts *keyCounts) {
	before := tx.On(s.DB).Len()
	if err := e.scratch.Import(s.DB, s.Name, s.Key); err != nil {
		panic("crossgroup: malformed copy of a key: " + err.Error())
	}
	if s.Version != 0 {
		e.scratch.Borrow(s.DB, s.loan)
	}
	counts[s.DB] += tx.On(s.DB).Len() - before
}

// hasWaiters reports whether clients are blocked on the key.
func (s *stateCopy) hasWaiters() bool {
	return slices.ContainsFunc(s.Hidden, func(h crossgroupstate.HiddenState) bool { return h.Name == commands.WaitersState })
}

// changes describes what writeBack has added.
type changes struct {
	bytes int
	wakes bool // clients are blocked on one of the keys
}

// writeBack adds the calls to a plan that make a result take effect.
func (e *evaluation) writeBack(p *plan, r result, events bool) (c changes, err error) {
	touched := map[store.DBKey]bool{}
	for _, t := range r.effects.Touched {
		touched[store.DBKey{DB: t.DB, Key: t.Key}] = true
	}
	// A value may bring tickets from any of the groups, so each that is written takes the highest counter.
	lastToken := r.tx.LastToken()
	for _, s := range e.copies {
		if s.Kind == store.NeedsChannel { // its copy only imitates the subscriptions
			continue
		}
		changed, fits := crossgroupstate.Copy{Need: s.Need}, true
		if s.Kind == store.NeedsKey {
			patch, isTouched := r.scratch.Patch, touched[store.DBKey{DB: s.DB, Key: s.Name}]
			if !r.first && !isTouched && !e.used[s.Need] {
				continue
			}
			if s.patched {
				patch = r.scratch.NextPatch
			}
			changed.Key, fits = patch(s.DB, s.Name, isTouched, MaxCopyBytes-c.bytes)
			c.bytes += len(changed.Key)
		}
		if !fits {
			return c, errOverLimit
		}
		hidden := crossgroupstate.ExportHidden(e.table, r.tx, s.Need)
		changed.Hidden = slices.DeleteFunc(slices.Clone(hidden), func(h crossgroupstate.HiddenState) bool { return slices.Contains(s.written, h) })
		if changed.Key != "" || len(changed.Hidden) > 0 {
			s.written, s.patched = hidden, true
			if s.hasWaiters() {
				_, onlyRead := r.scratch.Patch(s.DB, s.Name, touched[store.DBKey{DB: s.DB, Key: s.Name}], 0)
				c.wakes = c.wakes || !onlyRead || len(changed.Hidden) > 0
			}
			p.add(e.shareFor(p, s.Need), 0, crossgroupstate.Import(&changed, lastToken)...)
		}
	}
	for _, effect := range r.effects.Emitted {
		if _, message := effect.(core.Message); message || events {
			p.replay(effect)
		}
	}
	return c, nil
}

// noteReads adds the calls to a plan by which the groups learn how a read has used their keys.
func (e *evaluation) noteReads(p *plan, r result) {
	misses := map[store.DBKey]int{}
	for _, effect := range r.effects.Emitted {
		if event, ok := effect.(core.Event); ok && event.Class == core.MissEvents {
			misses[store.DBKey{DB: event.DB, Key: event.Key}]++
		}
	}
	for _, s := range e.copies {
		if patch, _ := r.scratch.Patch(s.DB, s.Name, false, 0); s.Kind == store.NeedsKey && patch != "" {
			p.add(e.shareFor(p, s.Need), s.DB, crossgroupstate.Used(s.Name, patch, misses[store.DBKey{DB: s.DB, Key: s.Name}])...)
		}
	}
}

// replay adds the call that has an effect in its real group.
func (p *plan) replay(effect any) {
	switch e := effect.(type) {
	case core.Event:
		p.add(p.share(p.groupOf(e.Key)), e.DB, crossgroupstate.Event(e)...)
	case core.SubkeyEvent:
		p.add(p.share(p.groupOf(e.Key)), e.DB, crossgroupstate.SubkeyEvent(e)...)
	case core.Message:
		name := "publish"
		if e.Shard {
			name = "spublish"
		}
		p.add(p.share(p.groupOf(e.Channel)), 0, name, e.Channel, e.Payload)
	}
}
