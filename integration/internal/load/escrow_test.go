package load

import (
	"testing"

	"coordd/resp"

	"github.com/anishathalye/porcupine"
)

func TestModelsAllowEscrow(t *testing.T) {
	const blocking, plain = "RESERVE k v PX 400 BLOCK 100", "RESERVE k w PX 400"
	null := is(resp.Null)
	// Item a is missed and overtaken, and then returns.
	history := func(waiter porcupine.Operation, more ...porcupine.Operation) []porcupine.Operation {
		return append(more, waiter, op(2, 3, "LPUSH k a", is(resp.Int(1))), op(4, 5, plain, null),
			op(6, 7, "LPUSH k b", is(resp.Int(1))), op(8, 9, plain, took(5, "b", 1)), op(20, 21, plain, took(6, "a", 1)))
	}
	refused := op(0, 10, blocking, outcome{refused: true})
	for _, kind := range []Kind{Queues(), LeasedQueues(nil)} {
		bite(t, []biteCase{
			{kind.Name + ": the waiter's node died", kind, true, history(op(0, never, blocking, lost))},
			{kind.Name + ": the waiter was refused", kind, true, history(refused)},
			{kind.Name + ": no fault", kind, false, history(op(0, 10, blocking, null))},
			{kind.Name + ": still missing afterwards", kind, false, history(refused, op(12, 13, plain, null))},
			{kind.Name + ": returned twice", kind, false, history(refused, op(22, 23, plain, took(7, "a", 1)))},
		})
	}
	bite(t, []biteCase{{"counted as reserved meanwhile", Queues(), true, history(refused,
		op(4, 5, "QUEUEINFO k", queueCounts(0, 1, 0)), op(12, 13, "QUEUEINFO k", queueCounts(1, 1, 0)))}})
}
