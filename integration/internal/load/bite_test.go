package load

import (
	"strings"
	"testing"
	"time"

	"coordd/resp"

	"github.com/anishathalye/porcupine"
)

// A biteCase is a history of one key, and whether a kind must accept it.
type biteCase struct {
	what string
	kind Kind
	good bool
	ops  []porcupine.Operation
}

func bite(t *testing.T, cases []biteCase) {
	t.Helper()
	for _, c := range cases {
		if _, err := c.kind.check(c.ops, time.Minute); (err == nil) != c.good {
			t.Errorf("%s: want accepted %v, got %v", c.what, c.good, err)
		}
	}
}

// What such histories are told with. Times are ns.
const (
	ms    = int64(time.Millisecond)
	never = int64(1) << 62
)

var lost = outcome{unknown: true}

func op(call, ret int64, line string, out outcome) porcupine.Operation {
	return porcupine.Operation{Call: call, Return: ret, Input: strings.Fields(line), Output: out}
}

func is(r resp.Reply) outcome { return outcome{reply: r} }

// Each kind must refuse the history of a server that breaks its promise, and
// accept the same history told with the truth.
func TestModelsBite(t *testing.T) {
	bite(t, []biteCase{
		{"a fresh read", Registers(), true, []porcupine.Operation{
			op(0, 1, "SET k a", is(resp.OK)), op(2, 3, "SET k b", is(resp.OK)), op(4, 5, "GET k", is(resp.Bulk("b")))}},
		{"a stale read", Registers(), false, []porcupine.Operation{
			op(0, 1, "SET k a", is(resp.OK)), op(2, 3, "SET k b", is(resp.OK)), op(4, 5, "GET k", is(resp.Bulk("a")))}},
		{"a write of unknown outcome seen late", Registers(), true, []porcupine.Operation{
			op(0, never, "SET k a", lost), op(2, 3, "GET k", is(resp.Null)), op(4, 5, "GET k", is(resp.Bulk("a")))}},
		{"a write applied twice", Registers(), false, []porcupine.Operation{
			op(0, never, "SET k a", lost), op(2, 3, "GET k", is(resp.Bulk("a"))),
			op(4, 5, "DEL k", is(resp.Int(1))), op(6, 7, "GET k", is(resp.Bulk("a")))}},
		{"two winners of SETNX", Registers(), false, []porcupine.Operation{
			op(0, 5, "SETNX k a", is(resp.Int(1))), op(0, 5, "SETNX k b", is(resp.Int(1)))}},
		{"a lost increment", Counters(), false, []porcupine.Operation{
			op(0, 1, "INCR k", is(resp.Int(1))), op(2, 3, "INCR k", is(resp.Int(1)))}},
		{"an increment applied twice", Counters(), false, []porcupine.Operation{
			op(0, never, "INCR k", lost), op(2, 3, "INCR k", is(resp.Int(3)))}},
		{"an element popped twice", Lists(), false, []porcupine.Operation{
			op(0, 1, "LPUSH k a", is(resp.Int(1))), op(2, 9, "RPOP k", is(resp.Bulk("a"))), op(2, 9, "RPOP k", is(resp.Bulk("a")))}},
		{"a queue's order", Lists(), true, []porcupine.Operation{
			op(0, 1, "LPUSH k a", is(resp.Int(1))), op(2, 3, "LPUSH k b", is(resp.Int(2))),
			op(4, 5, "RPOP k", is(resp.Bulk("a"))), op(6, 7, "RPOP k", is(resp.Bulk("b"))), op(8, 9, "RPOP k", is(resp.Null))}},
		{"one that went by itself", MortalRegisters(), true, []porcupine.Operation{
			op(0, 1, "SET k a PX 150", is(resp.OK)), op(2, 3, "GET k", is(resp.Bulk("a"))), op(4, 5, "GET k", is(resp.Null)),
			op(6, 7, "EXISTS k", is(resp.Int(0)))}},
		{"one that came back", MortalRegisters(), false, []porcupine.Operation{
			op(0, 1, "SET k a PX 150", is(resp.OK)), op(2, 3, "GET k", is(resp.Null)), op(4, 5, "GET k", is(resp.Bulk("a")))}},
		{"one that went without a deadline", MortalRegisters(), false, []porcupine.Operation{
			op(0, 1, "SET k a PX 150", is(resp.OK)), op(2, 3, "SET k b", is(resp.OK)), op(4, 5, "EXISTS k", is(resp.Int(0)))}},
		{"a set's members", Sets(), true, []porcupine.Operation{
			op(0, 1, "SADD k m2", is(resp.Int(1))), op(2, 3, "SADD k m1", is(resp.Int(1))), op(4, 5, "SADD k m2", is(resp.Int(0))),
			op(6, 7, "SMEMBERS k", is(resp.Array(resp.Bulk("m2"), resp.Bulk("m1")))), op(8, 9, "SREM k m2", is(resp.Int(1))),
			op(10, 11, "SCARD k", is(resp.Int(1))), op(12, 13, "SISMEMBER k m2", is(resp.Int(0)))}},
		{"a member that was lost", Sets(), false, []porcupine.Operation{
			op(0, 1, "SADD k m2", is(resp.Int(1))), op(2, 3, "SADD k m1", is(resp.Int(1))), op(4, 5, "SMEMBERS k", is(resp.Array(resp.Bulk("m1"))))}},
		{"a member that two have added", Sets(), false, []porcupine.Operation{
			op(0, 9, "SADD k m2", is(resp.Int(1))), op(0, 9, "SADD k m2", is(resp.Int(1)))}},
		{"two holders", Locks(), false, []porcupine.Operation{
			op(0, 9, "LOCK k x 1", is(resp.Int(1))), op(0, 9, "LOCK k y 1", is(resp.Int(2)))}},
		{"a token that does not grow", Locks(), false, []porcupine.Operation{
			op(0, 1, "LOCK k x 1", is(resp.Int(5))), op(2, 3, "UNLOCK k x", is(resp.Int(1))), op(4, 5, "LOCK k y 1", is(resp.Int(5)))}},
		{"a lost grant found by renewal", Locks(), true, []porcupine.Operation{
			op(0, never, "LOCK k x 1", lost), op(2, 3, "LOCK k y 1", is(resp.Null)), op(4, 5, "LOCK k x 1", is(resp.Int(7)))}},
		{"readers together, and a writer after them", SharedLocks(), true, []porcupine.Operation{
			op(0, 1, "LOCK k x 1 SHARED", is(resp.Int(1))), op(0, 1, "LOCK k y 1 SHARED", is(resp.Int(2))),
			op(2, 9, "LOCK k z 1 WAIT 100", is(resp.Int(3))), op(3, 4, "LOCK k w 1 SHARED", is(resp.Null)),
			op(5, 6, "UNLOCK k x", is(resp.Int(1))), op(7, 8, "UNLOCK k y", is(resp.Int(1)))}},
		{"a writer beside a reader", SharedLocks(), false, []porcupine.Operation{
			op(0, 1, "LOCK k x 1 SHARED", is(resp.Int(1))), op(2, 3, "LOCK k z 1", is(resp.Int(3))), op(4, 5, "UNLOCK k x", is(resp.Int(1)))}},
		{"three with two permits", SharedLocks(), false, []porcupine.Operation{
			op(0, 1, "LOCK k x 1 PERMITS 2", is(resp.Int(1))), op(0, 1, "LOCK k y 1 PERMITS 2", is(resp.Int(2))),
			op(2, 3, "LOCK k z 1 PERMITS 2", is(resp.Int(3)))}},
		{"a free lock that is refused", SharedLocks(), false, []porcupine.Operation{
			op(0, 1, "LOCK k x 1 SHARED WAIT 100", is(resp.Null))}},
		{"a reader's renewal with another token", SharedLocks(), false, []porcupine.Operation{
			op(0, 1, "LOCK k x 1 SHARED", is(resp.Int(1))), op(2, 3, "LOCK k x 1 SHARED", is(resp.Int(2)))}},
		{"a writer with the token of its reading", SharedLocks(), false, []porcupine.Operation{
			op(0, 1, "LOCK k x 1 SHARED", is(resp.Int(1))), op(2, 3, "LOCK k x 1", is(resp.Int(1)))}},
		{"a reader's lost grant, found by renewal among others", SharedLocks(), true, []porcupine.Operation{
			op(0, never, "LOCK k x 1 SHARED", lost), op(2, 3, "LOCK k y 1 SHARED", is(resp.Int(2))), op(4, 5, "LOCK k x 1 SHARED", is(resp.Int(1)))}},
		{"leases one after the other", Leases(nil), true, []porcupine.Operation{
			op(0, ms, "LOCK k x 300", is(resp.Int(1))), op(100*ms, 101*ms, "LOCK k y 300", is(resp.Null)),
			op(310*ms, 311*ms, "LOCK k y 300", is(resp.Int(2)))}},
		{"a lease taken from its holder", Leases(nil), false, []porcupine.Operation{
			op(0, ms, "LOCK k x 300", is(resp.Int(1))), op(200*ms, 201*ms, "LOCK k y 300", is(resp.Int(2)))}},
		{"a lease that never ends", Leases(nil), false, []porcupine.Operation{
			op(0, ms, "LOCK k x 300", is(resp.Int(1))), op(5000*ms, 5001*ms, "LOCK k y 300", is(resp.Null))}},
	})
}

// Where clocks were wrong leases may be of any length, but their order stays.
func TestClockExcuses(t *testing.T) {
	clock := &Clock{spans: []span{{100 * ms, 200 * ms}}}
	early := []porcupine.Operation{op(0, ms, "LOCK k x 300", is(resp.Int(1))), op(150*ms, 151*ms, "LOCK k y 300", is(resp.Int(2)))}
	late := func(at int64) []porcupine.Operation {
		return []porcupine.Operation{early[0], op(at*ms, (at+1)*ms, "LOCK k y 300", is(resp.Null))}
	}
	before := []porcupine.Operation{op(150*ms, 151*ms, "LOCK k x 300", is(resp.Int(2))), op(160*ms, 161*ms, "LOCK k y 300", is(resp.Int(1)))}
	calm := []porcupine.Operation{op(300*ms, 301*ms, "LOCK k x 300", is(resp.Int(1))), op(450*ms, 451*ms, "LOCK k y 300", is(resp.Int(2)))}
	bite(t, []biteCase{
		{"an early end", Leases(clock), true, early},
		{"a late end", Leases(clock), true, late(1450)},
		{"no end", Leases(clock), false, late(1600)},
		{"tokens in the wrong order", Leases(clock), false, before},
		{"an early end afterwards", Leases(clock), false, calm},
	})
}
