package session

import (
	"coordd/commands/core"
	"coordd/commands/trait"
	"coordd/resp"
)

// maxBatchedCommands is the longest pipeline that joins a batch. A longer one is worth a
// goroutine of its own.
const maxBatchedCommands = 128

// batch takes the pipelines of plain data commands and scripts from one event loop, and sorts their
// segments into joint requests. It implements resp.Batch, so nothing here may block.
type batch struct {
	h        *Handler
	specs    []*core.Spec // of the pipeline being added
	requests []*jointRequest
	alone    []*Session // admitted, but with a plan that needs its own goroutine
	workers  workers
}

// NewBatch implements resp.BatchHandler.
func (h *Handler) NewBatch() resp.Batch {
	return &batch{h: h, workers: workers{work: make(chan *jointRequest)}}
}

// Add implements resp.Batch. It is the first half of Serve, for a pipeline that makes one queue.
func (b *batch) Add(session resp.Session, cmds []resp.Command) bool {
	s, ok := session.(*Session)
	if !ok || len(cmds) > maxBatchedCommands || !s.mayBatch() || !b.resolve(cmds) {
		return false
	}
	s.outage.advance(false) // an event loop reads no marked input
	ordered := s.turn.Register(s.number+1, b.specs)
	p := b.h.pipelines.Get().(*pipeline)
	s.beginPipeline(p)
	for i := range cmds {
		s.advance(p)
		head, args, early := commandOf(b.h.node.Table, cmds[i].Args)
		p.early = early
		_, refusal := s.admission.admit(b.specs[i], args)
		s.dispatch(p, head, b.specs[i], args, refusal)
	}
	s.handoff.pipeline, p.ctx = p, b.h.backend.requests.begin(p.stats.Began, s.exec.loop.on())
	if !b.canJoin(p, ordered) {
		b.alone = append(b.alone, s)
		return true
	}
	s.handoff.left.Store(int32(len(p.plan.segments)))
	for i := range p.plan.segments {
		seg := &p.plan.segments[i]
		j := b.requestFor(requestKind{
			group: seg.group, writes: seg.writes, renewal: seg.class() == core.RenewalBatch, early: seg.early,
			looping: s.exec.loop.on(), ordered: ordered, readOnly: s.state.ReadOnly && !seg.writes,
		})
		seg.joint = true
		j.members = append(j.members, member{s, seg})
	}
	return true
}

// canJoin plans a pipeline, and reports whether joint requests can do all its work. They do not read from another
// node. A pipeline that is ordered with those of other connections must be a single proposal.
func (b *batch) canJoin(p *pipeline, ordered bool) bool {
	if p.ops[0].answered {
		return false
	}
	p.prepare()
	for i := range p.plan.segments {
		if s := &p.plan.segments[i]; !s.writes && b.h.routes.Cluster.Group(s.group).Engine() == nil {
			return false
		}
	}
	return p.plan.complete && (!ordered || len(p.plan.segments) == 1 && p.plan.segments[0].writes)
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
	return !s.tx.Open && !s.state.Told() && !s.node.Pauses.active() && !s.node.Evictor.Stuck()
}

// resolve fills b.specs, and reports whether all commands are plain.
func (b *batch) resolve(cmds []resp.Command) bool {
	b.specs = b.specs[:0]
	slow, writes := false, false
	for i := range cmds {
		head, args, _ := commandOf(b.h.node.Table, cmds[i].Args)
		spec, _ := b.h.node.Table.Resolve(args)
		if spec == nil || head != nil && isAcknowledgement(cmds[i].Args) {
			return false
		}
		if repeated := i > 0 && spec == b.specs[i-1]; !repeated && !b.isPlain(spec) || b.h.node.blocks(spec, args) {
			return false
		}
		if spec.Is(trait.Script) && !hasKeys(spec, args) {
			return false
		}
		b.specs = append(b.specs, spec)
		slow, writes = slow || isSlowRead(spec), writes || spec.Flags&core.Write != 0
	}
	return !slow || !writes // which would make several queues
}

// isPlain reports whether a command is admitted without waiting, and joins any queue of other
// plain commands. Those without keys are excluded because choosing their group may wait.
func (b *batch) isPlain(spec *core.Spec) bool {
	const special = core.AllShards | core.InSession | core.Exports | core.PubSub | core.NotKeys
	if spec.Data == nil || spec.Conn != nil || spec.Flags&special != 0 {
		return false
	}
	if !spec.Is(trait.Script) && (spec.Keys.First == 0 || spec.Keys.Find != nil) {
		return false
	}
	known := int64(spec.FeatureVersion()) <= b.h.featureVersion.Load()
	return known && (!isSlowRead(spec) || spec.Is(trait.Streaming)) && !spec.Is(trait.Lease|trait.ChangeFeed)
}
