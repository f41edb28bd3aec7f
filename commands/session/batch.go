package session

import (
	"slices"

	"coordd/commands"
	"coordd/commands/trait"
	"coordd/resp"
)

// maxBatchedCommands is the longest pipeline that joins a batch. A longer one is worth a
// goroutine of its own.
const maxBatchedCommands = 128

// batch takes the pipelines of plain data commands and scripts from one event loop, and sorts their
// shares into joint requests. It implements resp.Batch, so nothing here may block.
type batch struct {
	h        *Handler
	specs    []*commands.Spec // of the pipeline being added
	requests []*jointRequest
	alone    []*Session // admitted, but with a run that needs its own goroutine
	workers  workers
}

// NewBatch implements resp.BatchHandler.
func (h *Handler) NewBatch() resp.Batch {
	return &batch{h: h, workers: workers{work: make(chan *jointRequest)}}
}

// Add implements resp.Batch. It is the first half of Serve, for a pipeline that makes one run.
func (b *batch) Add(session resp.Session, cmds []resp.Command) bool {
	s, ok := session.(*Session)
	if !ok || len(cmds) > maxBatchedCommands || !s.mayBatch() || !b.resolve(cmds) {
		return false
	}
	ordered := s.turn.Register(s.number+1, b.specs)
	r := b.h.runs.Get().(*run)
	s.beginPipeline(r)
	for i := range cmds {
		s.advance(r)
		head, args := commands.CutOnce(cmds[i].Args)
		_, refusal := s.admission.admit(b.specs[i], args)
		s.dispatch(r, head, b.specs[i], args, refusal)
	}
	s.batched.run = r
	gated := ordered || slices.ContainsFunc(b.specs, func(spec *commands.Spec) bool { return spec.Is(trait.Script) })
	if !b.canJoin(r, gated) {
		b.alone = append(b.alone, s)
		return true
	}
	for g := range r.shares {
		if sh := &r.shares[g]; sh.pending() {
			s.batched.left.Add(1)
			j := b.requestFor(requestKind{g, sh.writes, sh.class() == commands.RenewalBatch, s.exec.loop.on(), gated})
			j.members = append(j.members, member{s: s, share: sh})
		}
	}
	return true
}

// Submit implements resp.Batch.
func (b *batch) Submit() {
	for _, s := range b.alone {
		s.resume()
	}
	for _, j := range b.requests {
		b.workers.start(j)
	}
	clear(b.alone)
	clear(b.requests)
	b.alone, b.requests = b.alone[:0], b.requests[:0]
}

// Close implements resp.Batch.
func (b *batch) Close() { close(b.workers.work) }

func (b *batch) requestFor(kind requestKind) *jointRequest {
	for _, j := range b.requests {
		if j.requestKind == kind {
			return j
		}
	}
	j := b.h.joint.Get().(*jointRequest)
	j.requestKind = kind
	b.requests = append(b.requests, j)
	return j
}

// mayBatch reports whether the state of the connection and the node lets plain commands run
// without waiting for anything but their group.
func (s *Session) mayBatch() bool {
	return !s.tx.Open && !s.state.Told() && !s.node.Pauses.active() && !s.node.Evictor.Stuck() && !s.node.Evictor.Behind()
}

// resolve fills b.specs, and reports whether all commands are plain.
func (b *batch) resolve(cmds []resp.Command) bool {
	b.specs = b.specs[:0]
	slow, writes := false, false
	for i := range cmds {
		head, args := commands.CutOnce(cmds[i].Args)
		spec, _ := b.h.node.Table.Resolve(args)
		if spec == nil || head != nil && (b.h.featureVersion.Load() < commands.OnceFeatureVersion || isAcknowledgement(cmds[i].Args)) {
			return false
		}
		if repeated := i > 0 && spec == b.specs[i-1]; !repeated && !b.isPlain(spec) || b.h.node.blocks(spec, args) {
			return false
		}
		if spec.Is(trait.Script) && !hasKeys(spec, args) {
			return false
		}
		b.specs = append(b.specs, spec)
		slow, writes = slow || isSlowRead(spec), writes || spec.Flags&commands.Write != 0
	}
	return !slow || !writes // which would make several runs
}

func hasKeys(spec *commands.Spec, args []string) bool {
	for range spec.Keys.In(args) {
		return true
	}
	return false
}

// isPlain reports whether a command is admitted without waiting, and joins any run of other
// plain commands. Those without keys are excluded because choosing their group may wait.
func (b *batch) isPlain(spec *commands.Spec) bool {
	const special = commands.AllShards | commands.InSession | commands.Exports | commands.PubSub | commands.NotKeys
	if spec.Data == nil || spec.Conn != nil || spec.Flags&special != 0 {
		return false
	}
	if !spec.Is(trait.Script) && (spec.Keys.First == 0 || spec.Keys.Find != nil) {
		return false
	}
	known := spec.FeatureVersion() == 1 || int64(spec.FeatureVersion()) <= b.h.featureVersion.Load()
	return known && (!isSlowRead(spec) || spec.Is(trait.Streaming)) && !spec.Is(trait.Lease|trait.ChangeFeed)
}

// canJoin reports whether joint requests can do all the work of a run. They do not combine
// the replies of several groups, order their writes, or read from another node. A gated run must
// be a single proposal.
func (b *batch) canJoin(r *run, gated bool) bool {
	shares := 0
	for g := range r.shares {
		if sh := &r.shares[g]; sh.pending() {
			if !sh.writes && (gated || b.h.routes.Cluster.Group(g).Engine() == nil) {
				return false
			}
			shares++
		}
	}
	if shares == 0 || shares > 1 && gated {
		return false
	}
	return !slices.ContainsFunc(r.steps, func(st step) bool { return st.many != nil }) && (!r.needsOrder() || r.markPlainReads())
}
