package load

import (
	"testing"

	"coordd/resp"

	"github.com/anishathalye/porcupine"
)

func TestModelsBiteLeasedQueues(t *testing.T) {
	one, none := is(resp.Int(1)), is(resp.Int(0))
	// history is of a, which was reserved under ticket 5 at 2 ms, for 400 ms.
	history := func(ops ...porcupine.Operation) []porcupine.Operation {
		return append([]porcupine.Operation{op(0, ms, "LPUSH k a", one), op(2*ms, 3*ms, "RESERVE k w PX 400", took(5, "a", 1))}, ops...)
	}
	reserve := func(at int64, out outcome) porcupine.Operation {
		return op(at*ms, (at+1)*ms, "RESERVE k v PX 400", out)
	}
	say := func(at int64, line string, out outcome) porcupine.Operation { return op(at*ms, (at+1)*ms, line, out) }
	nobody := is(resp.Null)
	late := int64(1500) // ms: a has surely come back
	bite(t, []biteCase{
		{"an item that lapses comes back", LeasedQueues(nil), true, history(reserve(100, nobody), reserve(410, took(6, "a", 2)),
			say(420, "ACK k 5", none), say(430, "ACK k 6", one), reserve(2000, nobody))},
		{"an item taken from its worker", LeasedQueues(nil), false, history(reserve(200, took(6, "a", 2)))},
		{"an item taken in spite of EXTEND", LeasedQueues(nil), false, history(
			say(200, "EXTEND k 5 PX 400", one), reserve(500, took(6, "a", 2)))},
		{"an item that came back after its delay", LeasedQueues(nil), true, history(
			say(10, "NACK k 5 DELAY 100", one), reserve(112, took(6, "a", 2)))},
		{"an item that came back before", LeasedQueues(nil), false, history(
			say(10, "NACK k 5 DELAY 100", one), reserve(50, took(6, "a", 2)))},
		{"an item given back comes at once", LeasedQueues(nil), true, history(say(10, "NACK k 5", one), reserve(20, took(6, "a", 2)))},
		{"an item given back that never came", LeasedQueues(nil), false, history(say(10, "NACK k 5", one), reserve(late, nobody))},
		{"an item that lapsed and never came", LeasedQueues(nil), false, history(reserve(late, nobody))},
		{"an item that lapsed and was passed over", LeasedQueues(nil), false, history(
			say(10, "LPUSH k b", one), reserve(late, took(6, "b", 1)), reserve(late+10, took(7, "a", 2)))},
		{"an item that lapsed, and a RESERVE that may have it", LeasedQueues(nil), true, history(
			op(500*ms, never, "RESERVE k v PX 400", lost), reserve(late, nobody))},
		{"a pushed item that nobody got", LeasedQueues(nil), false, []porcupine.Operation{op(0, ms, "LPUSH k a", one), reserve(2, nobody)}},
		{"a pushed item that was passed over", LeasedQueues(nil), false, []porcupine.Operation{
			op(0, ms, "LPUSH k a", one), say(2, "LPUSH k b", one), reserve(4, took(5, "b", 1))}},
		{"a pushed item that came too late", LeasedQueues(nil), false, []porcupine.Operation{op(0, ms, "LPUSH k a", one),
			say(2, "LPUSH k b", one), reserve(4, took(5, "b", 1)), reserve(6, took(6, "a", 1))}},
		{"fewer than there are", LeasedQueues(nil), false, []porcupine.Operation{op(0, ms, "LPUSH k a", one), say(2, "LPUSH k b", one),
			say(4, "RESERVE k v PX 400 COUNT 2", is(resp.Array(took(5, "a", 1).reply))), reserve(6, took(6, "b", 1))}},
		{"an acknowledged item delivered again", LeasedQueues(nil), false, history(say(10, "ACK k 5", one), reserve(late, took(6, "a", 2)))},
		{"one that may be acknowledged", LeasedQueues(nil), true, history(op(10*ms, never, "ACK k 5", lost), reserve(late, nobody))},
		{"a ticket that is good twice", LeasedQueues(nil), false, history(say(10, "NACK k 5", one), say(12, "ACK k 5", one))},
		{"a ticket that is not good at once", LeasedQueues(nil), false, history(say(10, "ACK k 5", none))},
		{"a ticket that is good for ever", LeasedQueues(nil), false, history(say(late, "ACK k 5", one))},
		{"a ticket given twice", LeasedQueues(nil), false, history(say(10, "NACK k 5", one), reserve(20, took(5, "a", 2)))},
		{"a ticket that is smaller", LeasedQueues(nil), false, history(say(10, "NACK k 5", one), reserve(20, took(4, "a", 2)))},
		{"a try that was not counted", LeasedQueues(nil), false, history(say(10, "NACK k 5", one), reserve(20, took(6, "a", 1)))},
		{"a try that nobody made", LeasedQueues(nil), false, history(say(10, "NACK k 5", one), reserve(20, took(6, "a", 3)))},
		{"a try whose reply was lost", LeasedQueues(nil), true, history(say(10, "NACK k 5", one),
			op(12*ms, never, "RESERVE k v PX 400", lost), reserve(430, took(7, "a", 3)))},
		{"a RESERVE that was applied twice", LeasedQueues(nil), false, history(say(10, "NACK k 5", one),
			op(12*ms, never, "RESERVE k v PX 400", lost), reserve(840, took(8, "a", 4)))},
		{"an item that nobody pushed", LeasedQueues(nil), false, []porcupine.Operation{reserve(0, took(5, "a", 1))}},
	})
}
