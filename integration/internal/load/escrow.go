package load

import (
	"slices"
	"strings"
	"time"

	"github.com/anishathalye/porcupine"
)

// An item that is pushed for a blocked RESERVE leaves the list at once. It returns if a
// fault interrupts that RESERVE or one ahead of it. During such a fault, operations may
// therefore miss as many of the next items as blocked clients have asked for. At all
// other times a queue is linearizable.

// interruptedAfter is far above queueWait, and below the silence after which a node's
// blocked clients are dropped.
const interruptedAfter = time.Second

func isBlockingReserve(args []string) bool {
	return args[0] == "RESERVE" && slices.Contains(args, "BLOCK")
}

// withEscrow sets outcome.escrow, and removes the RESERVEs that were refused.
func withEscrow(ops []porcupine.Operation) (marked []porcupine.Operation) {
	var blocking []int
	for i, op := range ops {
		if isBlockingReserve(op.Input.([]string)) {
			blocking = append(blocking, i)
		}
	}
	for i, op := range ops {
		out, items, interrupted := op.Output.(outcome), 0, false
		for _, j := range blocking {
			if b := ops[j]; j != i && b.Call <= op.Return && op.Call <= b.Return {
				items += reserveCount(b.Input.([]string))
				interrupted = interrupted || b.Output.(outcome).refused || b.Output.(outcome).repeated || time.Duration(b.Return-b.Call) > interruptedAfter
			}
		}
		if interrupted {
			out.escrow = items
		}
		if op.Output = out; !out.refused {
			marked = append(marked, op)
		}
	}
	return marked
}

// queueStates is a comparable list of the states that a queue may be in.
type queueStates struct {
	first queueState
	rest  any // queueStates or nil
}

// stepQueueWithEscrow is stepQueue for each number of items that may be in escrow.
func stepQueueWithEscrow(state any, args []string, out outcome) (bool, any) {
	var next []queueState
	for ; state != nil; state = state.(queueStates).rest {
		q, hidden := state.(queueStates).first, ""
		for spare := out.escrow - q.finished; ; spare-- {
			if ok, stepped := stepQueue(q, args, out); ok {
				after := stepped.(queueState)
				after.ready += hidden
				if out.unknown && isBlockingReserve(args) {
					after.finished += after.lost - q.lost
				}
				after.lost -= strings.Count(hidden, ",") // they count as reserved for this step only
				if !slices.Contains(next, after) {
					next = append(next, after)
				}
			}
			item, rest, some := cutRight(q.ready)
			if spare <= 0 || !some {
				break
			}
			q.ready, hidden, q.lost = rest, item+","+hidden, q.lost+1
		}
	}
	for _, q := range slices.Backward(next) {
		state = queueStates{q, state}
	}
	return state != nil, state
}
