package load

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"time"

	"coordd/resp"

	"github.com/anishathalye/porcupine"
)

// An outcome is what a client knows of an operation afterwards: the reply, or
// that it was applied once or not at all.
type outcome struct {
	unknown  bool
	reply    resp.Reply
	refused  bool // a blocking RESERVE that took nothing, but may have had items in escrow
	repeated bool // sent again with ONCE, so an earlier attempt may have had items in escrow
	escrow   int  // how many items may have been in escrow for others meanwhile
}

// is tells whether the outcome may be this reply.
func (o outcome) is(want resp.Reply) bool {
	return o.unknown || o.reply.Kind == want.Kind && o.reply.Int == want.Int && o.reply.Str == want.Str
}

// A kind is one sort of data under test: what clients do to a key of it, and
// how the history of a key is judged.
type Kind struct {
	Name  string
	next  func(r *rand.Rand, key, owner, unique string) []string // the next command
	reads string                                                 // the commands that change nothing, with blanks between them
	check func(ops []porcupine.Operation, limit time.Duration) (porcupine.LinearizationInfo, error)
	model porcupine.Model // for the picture of a failure

	// learn is told what came of each command of an owner, where the next ones
	// depend on it; else nil. Many clients call it and next at a time.
	learn func(owner string, args []string, out outcome)
}

// linearizable makes a kind that is judged by porcupine against a model of one
// key. init and the states must be comparable with ==.
func linearizable(name, reads string, init any,
	step func(state any, args []string, out outcome) (bool, any),
	next func(r *rand.Rand, key, owner, unique string) []string,
) Kind {
	model := porcupine.Model{
		Init: func() any { return init },
		Step: func(state, in, out any) (bool, any) { return step(state, in.([]string), out.(outcome)) },
		DescribeOperation: func(in, out any) string {
			return strings.Join(in.([]string), " ") + " -> " + describe(out.(outcome))
		},
	}
	check := func(ops []porcupine.Operation, limit time.Duration) (porcupine.LinearizationInfo, error) {
		return judge(model, ops, limit)
	}
	return Kind{Name: name, next: next, reads: reads, check: check, model: model}
}

// judge has porcupine say whether a history is linearizable.
func judge(model porcupine.Model, ops []porcupine.Operation, limit time.Duration) (porcupine.LinearizationInfo, error) {
	if narrowed, ok := narrow(model, ops); ok && porcupine.CheckOperationsTimeout(model, narrowed, narrowWithin) == porcupine.Ok {
		return porcupine.LinearizationInfo{}, nil
	}
	result, info := porcupine.CheckOperationsVerbose(model, ops, limit)
	switch result {
	case porcupine.Ok:
		return info, nil
	case porcupine.Unknown:
		return info, errUndecided
	}
	return info, fmt.Errorf("the history is not linearizable: porcupine says %s", result)
}

// errUndecided is for a history that would take too long to judge: how long grows
// with two to the power of the unknown outcomes.
var errUndecided = errors.New("there was no time to judge the history")

func describe(o outcome) string {
	switch {
	case o.unknown:
		return "?"
	case o.reply.Kind == resp.IntKind:
		return strconv.FormatInt(o.reply.Int, 10)
	case o.reply.Kind == resp.NullKind || o.reply.Kind == resp.NullArrayKind:
		return "nil"
	case o.reply.Kind == resp.ArrayKind || len(o.reply.Elems) > 0:
		var elems []string
		for _, e := range o.reply.Elems {
			elems = append(elems, describe(outcome{reply: e}))
		}
		return "[" + strings.Join(elems, " ") + "]"
	}
	return o.reply.Str
}

// Kinds are all there are. clock tells when the clocks of nodes were disturbed; nil
// if they never are.
func Kinds(clock *Clock) []Kind {
	return []Kind{
		Registers(), MortalRegisters(), Counters(), Lists(), Sets(), Locks(), SharedLocks(), Leases(clock),
		Queues(), LeasedQueues(clock), Pools(), expiringKeys(clock),
	}
}

// Lasting are the kinds whose keys have no deadline. Where one has passed, a leader
// writes to the log before it reads, and by that alone learns whether it still leads.
func Lasting() []Kind {
	return []Kind{Registers(), Counters(), Lists(), Sets(), Queues(), Pools()}
}
