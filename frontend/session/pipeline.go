package session

import (
	"bytes"
	"time"

	"coordd/commands/core"
	"coordd/commands/trait"
	"coordd/frontend/session/internal/output"
	"coordd/frontend/session/internal/stats"
	"coordd/resp"
)

// maxOps is how many commands a queue takes before it is executed, which bounds the memory of a connection.
const maxOps = 4096

// pipeline is the commands that a connection has sent at once, while they are served.
type pipeline struct {
	specs []*core.Spec // nil for an unknown command
	out   output.Writer
	stats stats.Recorder
	queue

	number       uint64       // of the command that is being added
	once         *onceRequest // of that command, or nil
	early        bool         // of that command; see cutEarly
	enclosing    bool         // that command is between two writes with few slow reads; see enclosed.go
	writes, slow bool         // the queue has a write, or a slow read

	// The queue's intervals of the statistics that have ended.
	timedOps int
	timed    time.Duration
}

// newOp adds the op of the current command.
func (p *pipeline) newOp(spec *core.Spec, args []string) *op {
	o := p.add()
	o.number, o.once, o.spec, o.args, o.db = p.number, p.once, spec, args, p.x.state.DB
	return o
}

// refuse adds an error reply.
func (p *pipeline) refuse(text string) { p.newOp(nil, nil).answer(resp.Error(text)) }

// report ends an interval of the statistics.
func (p *pipeline) report() { p.stats.Report(p) }

// reportTaken ends an interval with the ops that have been taken.
func (p *pipeline) reportTaken() {
	began := p.stats.Began
	p.report() // begins the next interval
	p.timed += p.stats.Began.Sub(began)
	p.timedOps = p.head
}

// Counted implements stats.Commands.
func (p *pipeline) Counted(yield func(*core.Spec, []string) bool) {
	for i := p.timedOps; i < p.head; i++ {
		if o := &p.ops[i]; o.counted() && !yield(o.spec, o.args) {
			return
		}
	}
}

// newOp adds the op of a data command. Slow reads are timed apart from writes, so the queue may be executed first.
func (s *Session) newOp(p *pipeline, spec *core.Spec, args []string) *op {
	writes, slow := spec.Flags&core.Write != 0, isSlowRead(spec)
	enclosed := slow && p.writes && p.enclosing && p.once == nil && s.mayEnclose(spec, args)
	slow = slow && !enclosed
	if writes && p.slow || slow && p.writes {
		s.execute(p)
	}
	p.writes, p.slow = p.writes || writes, p.slow || slow
	o := p.newOp(spec, args)
	o.rules, o.slow, o.enclosed = s.auth.judge, slow, enclosed
	o.renewal = renewalOf(s.node.Table, spec, args)
	o.early = p.early
	return o
}

// enqueue routes the newest op. If its keys cannot be used together, it removes it and reports false.
func (s *Session) enqueue(p *pipeline, o *op) bool {
	s.exec.encode(o)
	if !s.exec.route(o) {
		*o, p.ops = op{}, p.ops[:len(p.ops)-1]
		return false
	}
	p.scripts += min(o.call.script, 1)
	s.stopIfTooYoung(o)
	return true
}

// join puts a data command into the queue, and reports whether it has been taken. extras may be nil.
func (s *Session) join(p *pipeline, spec *core.Spec, args []string, extras *extras) bool {
	o := s.newOp(p, spec, args)
	o.extras = extras
	s.client.Running(spec)
	if !s.enqueue(p, o) {
		s.reject(p, args, crossSlot)
		return false
	}
	s.h.crossSlot.Command(spec, args, s.isStrict())
	return true
}

// execute answers the queue, and writes the replies in the order of the commands. The queue is empty afterwards.
func (s *Session) execute(p *pipeline) {
	for p.head < len(p.ops) {
		o := p.next()
		s.reply(p, o)
		if p.head < len(p.ops) && p.ops[p.head].leftLog() != o.leftLog() {
			p.reportTaken() // so that SLOWLOG names the large read
			s.turn.Pass(o.number + 1)
		}
		if p.out.Buffered() >= output.SendAt {
			p.out.Flush()
		}
		p.gone = p.out.Gone
	}
	s.endQueue(p)
}

// endQueue follows the last reply of a queue.
func (s *Session) endQueue(p *pipeline) {
	if len(p.ops) > 0 {
		p.out.Follow(p.ops[len(p.ops)-1].number)
		p.reportTaken()
		if p.timed >= lateReply {
			s.exec.reportLateRenewals(p.ops, p.timed)
		}
		p.reset()
	}
}

func (p *pipeline) reset() {
	p.x.replies.Release(p.x.replies.Held())
	p.queue.reset()
	p.writes, p.slow = false, false
	p.timedOps, p.timed = 0, 0
}

// reply writes the reply to an op.
func (s *Session) reply(p *pipeline, o *op) {
	if s.state.Tracking.On && o.spec != nil && o.spec.Is(trait.Flushes) {
		p.out.Follow(o.number) // as in Redis, this invalidation comes before its reply
	} else if s.state.Told() {
		p.out.Follow(o.number - 1)
	}
	if o.counted() {
		p.stats.Count(o.spec)
	}
	s.exec.span.add(o)
	if finish := o.extra().finish; o.wire == nil || finish != nil {
		reply := p.replyTo(o)
		if finish != nil {
			reply = finish(reply, o.err)
		}
		p.stats.ErrorsInside(o.queued(), reply.Elems)
		p.out.WriteView(o.spec, reply)
	} else {
		p.out.WriteWire(o.spec, o.wire)
		if o.tx != nil && bytes.Contains(o.wire, []byte("\r\n-")) {
			p.stats.ErrorsInside(o.tx.Queue, o.reply().Elems)
		}
	}
	if o.spec != nil {
		logOperatorActions(&s.connection, o)
	}
	s.replies.Release(o.held)
	o.renewed = o.successfulRenewals(s.node.Table)
	o.wire, o.view = nil, resp.Reply{}
}
