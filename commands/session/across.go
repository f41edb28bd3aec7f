package session

import (
	"slices"

	"coordd/commands"
	"coordd/commands/crossgroup"
)

// sharedReplies is the memory in bytes of a group's replies after which remoteReads ends.
const sharedReplies = 1 << 20

// runAtomically runs an op as a transaction across groups.
func (x *executor) runAtomically(s *segment) {
	o := s.ops[0]
	request := o.has().options
	request.Call, request.Home = commands.Call{DB: x.state.DB, Args: x.withMetadata(nil, s.group, s.ops)[0]}, s.group
	if tracker := x.reads.Scripts(); tracker != nil {
		request.ScriptReads = tracker.ScriptRead
	}
	if x.mayPublish(o) {
		request.Events, request.Messages = x.node.PubSub.EventsEnabled(), x.beginMessages
	}
	result, err := x.node.Transactions.Run(s.ctx, request)
	if s.groups = result.Groups; err != nil {
		o.fail(err)
	} else {
		o.answer(result.Reply)
	}
}

// runPipeline runs the first ops of a segment in one transaction, each as if it were sent alone.
func (x *executor) runPipeline(s *segment, evaluate bool) {
	p := crossgroup.Pipeline{Commands: make([]crossgroup.Command, len(s.ops)), Evaluate: evaluate}
	for i, o := range s.ops {
		s.logged = x.withMetadata(s.logged, o.group(), s.ops[i:i+1])
		p.Commands[i] = crossgroup.Command{Call: commands.Call{DB: x.state.DB, Args: s.logged[i]}, Group: o.group(), Spans: o.route == acrossGroups}
	}
	if slices.ContainsFunc(s.ops, x.mayPublish) {
		p.Events, p.Messages = x.node.PubSub.EventsEnabled(), x.beginMessages
	}
	result, err := x.node.Transactions.RunPipeline(s.ctx, p)
	replies := result.Reply.Elems
	switch s.groups = result.Groups; {
	case len(replies) == 0 && evaluate: // the cause may be any of them, and it may have waited for long
		for _, o := range s.ops {
			o.stop = &stop{alone: true}
		}
	case len(replies) == 0:
		s.ops[0].stop = &stop{alone: true}
	case err == nil:
		x.answerAll(s.ops, replies)
	default:
		for _, o := range s.ops[:len(replies)] {
			o.fail(err)
		}
	}
}

// readAcross runs the first reads of a segment as one transaction that holds nothing.
func (x *executor) readAcross(s *segment) {
	var work commands.Transaction
	for _, o := range s.ops {
		work.Calls = append(work.Calls, commands.Call{DB: x.state.DB, Args: o.call.args})
	}
	args := commands.Request{NoTouch: x.state.NoTouch, View: true, Command: work.Encode(true)}.Encode()
	request := crossgroup.Request{Call: commands.Call{DB: x.state.DB, Args: args}, Home: s.group, NoWait: true, ReadBudget: sharedReplies}
	result, _ := x.node.Transactions.Run(s.ctx, request) // the first op finds an error out alone
	replies := result.Reply.Elems
	if at := slices.IndexFunc(replies, commands.IsLimitError); at >= 0 {
		replies = replies[:at]
	}
	x.answerAll(s.ops, replies)
	if len(replies) < len(s.ops) {
		s.ops[len(replies)].stop = &stop{alone: true}
	}
}
