package session

import (
	"slices"

	"coordd/commands"
	"coordd/frontend/crossgroup"
	"coordd/resp"
)

// sharedReplies is the memory in bytes of a group's replies after which remoteReads ends.
const sharedReplies = 1 << 20

// runAtomically runs an op as a transaction across groups.
func (x *executor) runAtomically(s *segment) outcome {
	o := s.ops[0]
	request := o.extra().options
	request.Call, request.Home = commands.Call{DB: o.db, Args: x.withMetadata(nil, s.group, s.ops)[0]}, s.group
	if x.reads.Active() {
		request.ScriptReads = x.reads.Tracker.ScriptRead
	}
	request.Events = x.node.PubSub.EventsEnabled()
	if x.mayPublish(o) {
		request.Messages = x.beginMessages
	}
	result, err := x.node.Transactions.Run(s.ctx, request)
	if err != nil {
		return stopAfter(0, failedWith(err))
	}
	x.setResults(s.ops, []resp.Reply{result.Reply})
	return outcome{answered: 1, groups: result.Groups}
}

// runPipeline runs the first ops of a segment in one transaction, each as if it were sent alone.
func (x *executor) runPipeline(s *segment, evaluate bool) outcome {
	p := crossgroup.Pipeline{Commands: make([]crossgroup.Command, len(s.ops)), Evaluate: evaluate}
	for i, o := range s.ops {
		s.logged = x.withMetadata(s.logged, o.group(), s.ops[i:i+1])
		p.Commands[i] = crossgroup.Command{Call: commands.Call{DB: o.db, Args: s.logged[i]}, Group: o.group(), Spans: o.route == acrossGroups}
	}
	p.Events = x.node.PubSub.EventsEnabled()
	if slices.ContainsFunc(s.ops, x.mayPublish) {
		p.Messages = x.beginMessages
	}
	result, err := x.node.Transactions.RunPipeline(s.ctx, p)
	replies := result.Reply.Elems
	switch {
	case len(replies) == 0 && evaluate: // the cause may be any of them, and it may have waited for long
		return stopAll(len(s.ops), &stop{reason: mustRunAlone})
	case len(replies) == 0:
		return stopAfter(0, &stop{reason: mustRunAlone})
	case err != nil:
		return stopAll(len(replies), failedWith(err))
	}
	x.setResults(s.ops, replies)
	return outcome{answered: len(replies), groups: result.Groups}
}

// readAcross runs the first reads of a segment as one transaction that holds nothing.
func (x *executor) readAcross(s *segment) outcome {
	var work commands.Transaction
	for _, o := range s.ops {
		work.Calls = append(work.Calls, commands.Call{DB: o.db, Args: o.call.args})
	}
	args := commands.Request{NoTouch: x.state.NoTouch, View: true, Command: work.Encode(true)}.Encode()
	request := crossgroup.Request{Call: commands.Call{DB: s.ops[0].db, Args: args}, Home: s.group, NoWait: true, ReadBudget: sharedReplies}
	result, _ := x.node.Transactions.Run(s.ctx, request) // the first op finds an error out alone
	replies := result.Reply.Elems
	if at := slices.IndexFunc(replies, commands.IsLimitError); at >= 0 {
		replies = replies[:at]
	}
	x.setResults(s.ops, replies)
	if len(replies) < len(s.ops) {
		return stopAfter(len(replies), &stop{reason: mustRunAlone})
	}
	x.largeReads = x.largeReads && result.Reply.Size() >= largeReply
	return outcome{answered: len(replies)}
}
