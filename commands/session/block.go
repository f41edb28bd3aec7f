package session

import (
	"context"
	"slices"
	"time"

	"coordd/commands"
	"coordd/resp"
)

// blocks tells whether a command is one that may wait.
func (s *Session) blocks(spec *commands.Spec, args []string) bool {
	spec, args = s.blockingPart(spec, args)
	return spec.Flags&commands.Blocking != 0 && s.cfg.Blocker != nil && s.cfg.Blocker.Blocks(spec, args)
}

// block carries out a command that may wait. What was answered before it is
// sent first: its client may wait for that to go on.
func (s *Session) block(r *run, spec *commands.Spec, args []string) {
	group, one := s.groupOf(spec, args)
	if !one {
		s.write(r, spec, resp.Error(crossSlot))
		return
	}
	s.h.crossSlot.command(spec, args)
	s.sendAll(r)
	_ = s.wire.Flush() // an error has ended the connection, which gone tells
	s.wire.ReleaseInput()
	s.client.Running(spec)
	again := s.reannounce()
	s.announce()
	waited := false // who was not looked at has not been seen to go
	gone := func() <-chan struct{} { waited = true; return s.wire.Gone() }
	defer func() { s.replies.Release(s.replies.Held()) }()
	reply, err := s.attempt(group, spec, args, gone, again)
	for wait := (moveWait{}); err == nil && commands.IsWrongGroup(reply); {
		if err = s.awaitMove(&wait); err != nil {
			break
		}
		if group, one = s.groupOf(spec, args); !one {
			reply = resp.Error(crossSlot)
			break
		}
		again()
		reply, err = s.attempt(group, spec, args, gone, again)
	}
	left := waited && isClosed(s.wire.Gone())
	if left {
		s.end() // it may have counted on what it was waiting for
	}
	if text := s.failure(err, spec.Flags&commands.Write != 0); text != "" {
		reply = resp.Error(text)
	}
	if s.state.Told() || err == nil && spec.Flags&commands.Write != 0 && s.h.anyTracks() {
		ctx, cancel := context.WithTimeout(context.Background(), s.cfg.RequestTimeout)
		s.layout = s.h.currentLayout() // the keys may have moved during the wait
		var owners commands.GroupSet
		for i := range spec.Keys.In(args) {
			if g := s.owner(args[i]); !owners.Has(g) {
				owners |= 1 << g
				s.awaitMessages(ctx, s.cfg.Cluster.Group(g))
			}
		}
		cancel()
	}
	r.began = time.Now() // to wait is not to work
	s.note(r, spec, args)
	if left && (err != nil || reply.IsError() && s.wire.Draining()) {
		return // as in Redis, a client that stops waiting gets no reply
	}
	s.writeView(r, spec, reply)
	s.follow(r, s.number)
}

// attempt has the Blocker carry the command out, unless its client may not send it any
// more. What was read meanwhile is kept from who may not.
func (s *Session) attempt(group int, spec *commands.Spec, args []string, gone func() <-chan struct{}, again func()) (reply resp.Reply, err error) {
	calls, judge := []call{{spec: spec, args: args}}, s.client.Judge()
	if spec.Flags&commands.Write != 0 {
		ctx, cancel := context.WithTimeout(context.Background(), s.cfg.RequestTimeout)
		defer cancel()
		if err = s.confirmPermission(ctx, judge, group, calls); err != nil {
			return reply, err
		}
	}
	waiting, _ := s.blockingPart(spec, args)
	_, args = s.judged(spec, args, false)
	args = s.sign(s.number, spec, args)
	if reply, ran, err := s.withoutWaiting(group, waiting, args); ran {
		return reply, err
	}
	reply, err = s.blockWithinMemory(group, waiting, args, gone, again)
	if err == nil && !reply.IsError() && spec.Flags&commands.Write == 0 {
		err = s.sameRules(judge, calls)
	}
	return reply, err
}

// blockWithinMemory is blockInTurn, but drops a read's large reply for which the node has no
// memory, and reads again when it has.
func (s *Session) blockWithinMemory(group int, spec *commands.Spec, args []string, gone func() <-chan struct{}, again func()) (resp.Reply, error) {
	reply, err := s.blockInTurn(group, spec, args, gone, again)
	if spec.Flags&commands.Write != 0 || slices.Contains(args, "$") { // a second "$" would skip entries
		return reply, err
	}
	memory, _ := measure(&reply)
	if memory < largeReply || s.replies.Try(memory) {
		return reply, err
	}
	if !s.replies.Wait(s.requestContext(), memory) {
		return resp.Error(noReplyMemory), nil
	}
	again()
	waits := func() <-chan struct{} { // the entries were deleted meanwhile
		s.replies.Release(s.replies.Held())
		return gone()
	}
	return s.blockInTurn(group, spec, args, waits, again)
}

func isClosed(ch <-chan struct{}) bool {
	select {
	case <-ch:
		return true
	default:
		return false
	}
}
