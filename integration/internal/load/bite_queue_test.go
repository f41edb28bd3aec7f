package load

import (
	"testing"

	"coordd/resp"

	"github.com/anishathalye/porcupine"
)

// took is the outcome of a RESERVE without COUNT.
func took(ticket int64, value string, tries int64) outcome {
	return is(resp.Array(resp.Int(ticket), resp.Bulk(value), resp.Int(tries)))
}

// queueCounts is the outcome of a QUEUEINFO.
func queueCounts(ready, reserved, dead int64) outcome {
	return is(resp.Array(resp.Bulk("ready"), resp.Int(ready), resp.Bulk("reserved"), resp.Int(reserved),
		resp.Bulk("delayed"), resp.Int(0), resp.Bulk("dead"), resp.Int(dead), resp.Bulk("dead-list"), resp.Bulk("{k}:dead")))
}

func TestModelsBiteQueues(t *testing.T) {
	one, none := is(resp.Int(1)), is(resp.Int(0))
	push, reserve := op(0, 1, "LPUSH k a", one), op(2, 3, "RESERVE k w PX 1", took(5, "a", 1))
	both := is(resp.Array(took(5, "a", 1).reply, took(6, "b", 1).reply))
	two := []porcupine.Operation{push, op(2, 3, "LPUSH k b", is(resp.Int(2)))}
	history := func(ops ...porcupine.Operation) []porcupine.Operation {
		return append([]porcupine.Operation{push, reserve}, ops...)
	}
	bite(t, []biteCase{
		{"an item given back and taken again", Queues(), true, history(
			op(4, 5, "NACK k 5", one), op(6, 7, "RESERVE k w PX 1", took(6, "a", 2)), op(8, 9, "EXTEND k 6 PX 1", one),
			op(10, 11, "ACK k 6", one), op(12, 13, "ACK k 6", none), op(14, 15, "RESERVE k w PX 1", is(resp.Null)))},
		{"an item that two workers have", Queues(), false, history(op(2, 9, "RESERVE k v PX 1", took(6, "a", 1)))},
		{"an acknowledged item delivered again", Queues(), false, history(
			op(4, 5, "ACK k 5", one), op(6, 7, "RESERVE k w PX 1", took(6, "a", 2)))},
		{"a lost item", Queues(), false, history(
			op(4, 5, "NACK k 5", one), op(6, 7, "RESERVE k w PX 1", is(resp.Null)))},
		{"a pushed item that was lost", Queues(), false, []porcupine.Operation{
			push, op(2, 3, "RESERVE k w PX 1 BLOCK 100", is(resp.Null))}},
		{"one that waited in vain for what was there", Queues(), false, []porcupine.Operation{
			op(0, never, "RESERVE k v PX 1 BLOCK 100", lost), op(0, 1, "LPUSH k a", one), op(0, 1, "LPUSH k b", is(resp.Int(2))),
			op(2, 3, "RESERVE k w PX 1 BLOCK 100", is(resp.Null))}},
		{"one that did not wait, and missed an item", Queues(), false, []porcupine.Operation{
			op(0, never, "RESERVE k v PX 1 BLOCK 100", lost), op(0, 1, "LPUSH k a", one), op(0, 1, "LPUSH k b", is(resp.Int(2))),
			op(2, 3, "RESERVE k w PX 1", is(resp.Null))}},
		{"a ticket that does not grow", Queues(), false, history(
			op(4, 5, "NACK k 5", one), op(6, 7, "RESERVE k w PX 1", took(5, "a", 2)))},
		{"a try that is not counted", Queues(), false, history(
			op(4, 5, "NACK k 5", one), op(6, 7, "RESERVE k w PX 1", took(6, "a", 1)))},
		{"a ticket that is good twice", Queues(), false, history(op(4, 5, "ACK k 5", one), op(6, 7, "NACK k 5", one))},
		{"a reservation that ended by itself", Queues(), false, history(op(4, 5, "EXTEND k 5 PX 1", none))},
		{"a queue's order", Queues(), true, append(two, op(4, 5, "RESERVE k w PX 1 COUNT 2", both))},
		{"the wrong end", Queues(), false, append(two, op(4, 5, "RESERVE k w PX 1", took(5, "b", 1)))},
		{"fewer than there are", Queues(), false, append(two,
			op(4, 5, "RESERVE k w PX 1 COUNT 2", is(resp.Array(took(5, "a", 1).reply))))},
		{"what is given back goes in front", Queues(), true, append(two, reserve,
			op(4, 5, "NACK k 5", one), op(6, 7, "RESERVE k w PX 1", took(6, "a", 2)))},
		{"what is given back goes behind", Queues(), false, append(two, op(4, 5, "RESERVE k w PX 1", took(5, "a", 1)),
			op(6, 7, "NACK k 5", one), op(8, 9, "RESERVE k w PX 1", took(6, "b", 1)))},
		{"a reservation whose reply was lost", Queues(), true, append(two, op(4, never, "RESERVE k w PX 1", lost),
			op(6, 7, "QUEUEINFO k", queueCounts(1, 1, 0)), op(8, 9, "RESERVE k w PX 1", took(6, "b", 1)))},
		{"a reservation applied twice", Queues(), false, append(two, op(4, never, "RESERVE k w PX 1", lost),
			op(6, 7, "QUEUEINFO k", queueCounts(0, 2, 0)))},
		{"a push applied twice", Queues(), false, []porcupine.Operation{op(0, never, "LPUSH k a", lost),
			op(2, 3, "RESERVE k w PX 1 COUNT 2", is(resp.Array(took(5, "a", 1).reply, took(6, "a", 1).reply)))}},
		{"one that may have been given back", Queues(), true, history(
			op(4, never, "NACK k 5", lost), op(6, 7, "RESERVE k w PX 1", is(resp.Null)), op(8, 9, "NACK k 5", none))},
		{"one that was given back twice", Queues(), false, history(op(4, never, "NACK k 5", lost),
			op(6, 7, "RESERVE k w PX 1", took(6, "a", 2)), op(8, 9, "QUEUEINFO k", queueCounts(1, 1, 0)))},
		{"one tried too often", Queues(), true, history(op(4, 5, "NACK k 5", one), op(6, 7, "RESERVE k w PX 1", took(6, "a", 2)),
			op(8, 9, "NACK k 6", one), op(10, 11, "RESERVE k w PX 1", took(7, "a", 3)), op(12, 13, "NACK k 7", one),
			op(14, 15, "QUEUEINFO k", queueCounts(0, 0, 1)), op(16, 17, "RPOP {k}:dead", is(resp.Bulk("a"))))},
		{"one that died too soon", Queues(), false, history(op(4, 5, "NACK k 5", one),
			op(6, 7, "RESERVE k w PX 1", took(6, "a", 2)), op(8, 9, "NACK k 6", one), op(10, 11, "RPOP {k}:dead", is(resp.Bulk("a"))))},
	})
}
