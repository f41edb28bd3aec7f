package crossgroup

import (
	"context"
	"math/rand/v2"
	"slices"
	"time"

	"coordd/commands"
	"coordd/internal/resputil"
	"coordd/resp"
)

// Calls in the parts of a sequence.
const (
	nextName     = "coordd.txn-next"     // ends a client's command
	rememberName = "coordd.txn-remember" // once reply
)

// A sequence ends early at any of these limits, and the rest of its commands run later.
const (
	maxSequenceCommands = 128
	maxSequenceRounds   = 6
	maxSequenceTime     = 50 * time.Millisecond // of a round
	maxSequenceBytes    = 1 << 20               // of its copies, and of its replies and changes
)

// sequence is one transaction that evaluates the commands of pipelines one after another, on the same copies.
// Each command is written back by itself, so it has its own events and revision.
type sequence struct {
	*transaction
	commands []*sequenceCommand
	ran      int  // of them in the last round, with all their keys
	optional bool // see maxOptionalSequences
	decided  bool // the last attempt has proposed its outcome
}

// sequenceCommand is a Command in a sequence.
type sequenceCommand struct {
	Command
	of   *pipeline
	once string

	// Of the current attempt.
	recorded ref // the probe of once
	reply    resp.Reply
	effects  commands.Effects
	writes   *plan
}

// runSequence is the function of a combiner. After any trouble the pipelines end without replies. Their
// commands then run alone, so one client's error never becomes another's.
func (c *Coordinator) runSequence(all []*pipeline) (again []*pipeline) {
	if p := all[0]; len(all) == 1 && p.alone != nil {
		p.alone()
		p.end(nil, nil)
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), min(maxLocalWait, c.cfg.RequestTimeout/4))
	defer cancel()
	s := c.newSequence(all)
	defer s.reserve(ctx, 0)
	err := s.reserve(ctx, maxSequenceBytes)
	if err == nil && len(s.commands) > 0 {
		_, err = s.repeat(ctx, s.attempt)
	}
	if !s.decided {
		s.ran = 0
	}
	ran := s.commands[:s.ran]
	for _, p := range all {
		var replies []resp.Reply
		for ; len(ran) > 0 && ran[0].of == p; ran = ran[1:] {
			replies = append(replies, ran[0].reply)
		}
		switch {
		case len(replies) > 0:
			p.groups = s.groups
			p.end(replies, err)
		case s.ran > 0 && time.Since(p.since) < maxLocalWait:
			again = append(again, p)
		default:
			p.end(nil, nil)
		}
	}
	return again
}

func (c *Coordinator) newSequence(all []*pipeline) *sequence {
	t := &transaction{Coordinator: c, since: all[0].since, table: c.cfg.Table(), v4: true, guesses: true, seed: rand.Uint64()}
	t.Home, t.evaluation = all[0].Commands[0].Group, newEvaluation(t.table)
	s := &sequence{transaction: t, optional: !all[0].spans()}
	for _, p := range all {
		for i, call := range p.calls {
			for _, inner := range call.inner {
				if len(t.evaluation.needs)+len(inner.keys) > manyKeys || t.evaluation.add(inner, p.Commands[0].Group).IsError() {
					return s
				}
				t.work.Calls = append(t.work.Calls, inner.Call)
			}
			s.commands = append(s.commands, &sequenceCommand{Command: p.Commands[i], of: p, once: call.once})
		}
	}
	return s
}

func (s *sequence) attempt(ctx context.Context) (resp.Reply, error) {
	p := s.newPlan()
	s.evaluation.restart(false)
	s.chooseUnheld(p)
	probes := s.evaluation.order(p, s.limit, s.mayBorrow)
	for _, c := range s.commands {
		if c.once != "" {
			share := p.shareOfOnce(c.once)
			share.Requests, c.recorded = append(share.Requests, commands.DecodeOnce(c.once).ID()), share.probeOnce(c.once)
		}
	}
	reply, err := s.runHeld(ctx, p, func(a *attempt, first replies) (*outcome, error) {
		probes, err := s.readUnheld(ctx, a, p, probes, first)
		if err != nil {
			return nil, err
		}
		for round, probed := 1, first; ; round++ {
			err := s.withCopies(ctx, probes, probed, func() { s.evaluate(p, first) })
			if err == nil && round == 1 && s.checkUnheld(s.contended || s.commands[0].of != s.commands[len(s.commands)-1].of) != nil {
				return nil, errAgain
			}
			switch last := s.evaluation.complete() || round == maxSequenceRounds || len(s.evaluation.needs) > manyKeys; {
			case err != nil, last && s.ran == 0:
				return nil, ErrBusy
			case last:
				s.decided = true
				return s.outcome(p), nil
			}
			if probes, probed, err = s.extend(ctx, a, p); err != nil {
				return nil, err
			}
		}
	})
	s.decided = s.decided && !s.changedNothing(err)
	if s.optional && err == errTaken {
		err = ErrBusy
	}
	return reply, err
}

// evaluate runs one round. After a command that lacks a key, the others run only to find their keys too.
func (s *sequence) evaluate(p *plan, probed replies) {
	e, began, bytes := s.evaluation, time.Now(), 0
	s.ran = 0
	for i, c := range s.commands {
		c.writes, c.effects = &plan{slots: p.slots, home: p.home}, commands.Effects{}
		wakes := false
		if c.once != "" && !commands.IsWrongGroup(probed.at(c.recorded)) {
			c.reply = probed.at(c.recorded)
		} else if r := s.run(c, uint64(i)); e.complete() {
			// Some commands fail only on copies.
			if !c.Spans && hasError(r.reply) && !commands.ExceededScriptLimit(r.reply) {
				return
			}
			written, err := e.writeBack(c.writes, r, c.of.Events)
			if err != nil {
				return
			}
			if bytes, wakes = bytes+written.bytes, written.wakes; c.once != "" {
				c.writes.add(c.writes.shareOfOnce(c.once), 0, rememberName, c.once, string(r.reply.Append(nil, resp.Wire)))
			}
		}
		if e.complete() {
			s.ran++
		}
		// What blocked clients take is missing in the copies.
		if bytes += c.reply.Size(); wakes || bytes > maxSequenceBytes || time.Since(began) > maxSequenceTime {
			s.commands = s.commands[:i+1]
			return
		}
	}
}

func hasError(r resp.Reply) bool {
	return r.IsError() || slices.ContainsFunc(r.Elems, resp.Reply.IsError)
}

// run leaves ONCE on the command, so that the scratch store finds repeats within the sequence.
func (s *sequence) run(c *sequenceCommand, position uint64) result {
	args := commands.Request{Origin: s.cfg.ScriptOrigin, Command: c.Args}.Encode()
	r := s.evaluation.run(commands.ScratchRun{Seed: s.seed + position, Budget: s.cfg.Budget(), Call: commands.Call{DB: c.DB, Args: args}})
	c.reply, c.effects = r.reply, commands.Effects{Emitted: r.effects.Emitted}
	return r
}

func (s *sequence) outcome(p *plan) *outcome {
	var o outcome
	for _, c := range s.evaluation.readKeys() {
		if !slices.Contains(s.evaluation.unheld, c.Need) {
			p.call(c.DB, "touch", c.Name) // for eviction
		}
	}
	for i, c := range s.commands[:s.ran] {
		s.report(&c.effects)
		if c.of.Messages != nil {
			if i == 0 || s.commands[i-1].of != c.of {
				o.messages = append(o.messages, c.of.Messages())
			}
			c.writes.table = s.table
			c.writes.orderMessages(o.messages[len(o.messages)-1], c.of.Events)
		}
		for _, written := range c.writes.shares {
			share := p.share(written.group)
			share.calls = append(append(share.calls, written.calls...), commands.Call{Args: []string{nextName}})
		}
	}
	o.Parts = s.transaction.outcome(p, nil).Parts
	return &o
}

// mayShare reports whether a request is a script that can be part of a sequence.
func (t *transaction) mayShare() bool {
	if !t.v4 || !t.alone || t.NoWait || t.reads > 0 || t.meta.Author != "" || t.meta.NoTouch || t.meta.Shortage != 0 {
		return false
	}
	c := parse(t.table, t.Call)
	return c.spec != nil && t.table.RunsProgram(c.spec, c.args)
}

// runShared runs a script in one sequence with those of its node that wait for the same keys.
func (t *transaction) runShared(ctx context.Context) (result Result, err error) {
	p := t.newPipeline(ctx, Pipeline{Commands: []Command{{t.Call, t.Home, true}}, ClosedLoop: t.ClosedLoop, Events: t.Events, Messages: t.Messages})
	ranAlone := false
	p.alone = func() {
		ranAlone = true
		result, err = t.repeat(ctx, t.attempt)
	}
	if t.sequences.do(p); len(p.replies) > 0 {
		return Result{p.replies[0], p.groups}, p.err
	}
	if !ranAlone {
		p.alone()
	}
	return result, err
}

func (m machine) next([]string) resp.Reply {
	commands.EndCommand(m.tx)
	return resp.OK
}

func (m machine) remember(args []string) resp.Reply {
	commands.DecodeOnce(args[0]).Record(m.tx, resputil.Recorded(args[1]))
	return resp.OK
}
