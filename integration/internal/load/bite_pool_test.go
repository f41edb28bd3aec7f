package load

import (
	"testing"

	"coordd/resp"

	"github.com/anishathalye/porcupine"
)

func TestModelsBitePools(t *testing.T) {
	round := smoothRound()
	// picked is a new pool and picks from it, one after the other.
	picked := func(names ...string) []porcupine.Operation {
		ops := []porcupine.Operation{op(0, 1, "ZADD k", is(resp.Int(4)))}
		for i, name := range names {
			at := int64(2 * (i + 1))
			ops = append(ops, op(at, at+1, "PICK k", is(resp.Bulk(name))))
		}
		return ops
	}
	info := func(small, tiny, medium, large int64) porcupine.Operation {
		var elems []resp.Reply
		for i, n := range []int64{small, tiny, medium, large} {
			elems = append(elems, resp.Bulk(poolMembers[i].name), resp.Array(resp.Bulk("picks"), resp.Int(n)))
		}
		return op(100, 101, "PICKINFO k", is(resp.Array(elems...)))
	}
	twice := append(append([]string{}, round...), round...)
	bite(t, []biteCase{
		{"two rounds", Pools(), true, append(picked(twice...), info(2, 2, 6, 10))},
		{"no pool yet", Pools(), true, append([]porcupine.Operation{op(0, 1, "PICK k", is(resp.Null))},
			op(2, 3, "PICKINFO k", is(resp.Array())))},
		{"a pool that is forgotten", Pools(), false, append(picked(round[0]), op(50, 51, "PICK k", is(resp.Null)))},
		{"one turn given twice", Pools(), false, picked(append([]string{round[0]}, twice...)...)},
		{"a turn left out", Pools(), false, picked(twice[1:]...)},
		{"rounds that begin anew after five picks", Pools(), false, picked(append(append([]string{}, round[:5]...), round...)...)},
		{"exact shares that are not smooth", Pools(), false, picked("large", "large", "large", "large", "large",
			"medium", "medium", "medium", "small", "tiny")},
		{"two at once who got one turn", Pools(), false, append(picked(round[:8]...),
			op(30, 40, "PICK k", is(resp.Bulk(round[8]))), op(30, 40, "PICK k", is(resp.Bulk(round[8]))))},
		{"two at once in either order", Pools(), true, append(picked(round[:8]...),
			op(30, 40, "PICK k", is(resp.Bulk(round[9]))), op(30, 40, "PICK k", is(resp.Bulk(round[8]))))},
		{"a pick of unknown outcome that counted", Pools(), true, append(picked(round[0]),
			op(50, never, "PICK k", lost), op(52, 53, "PICK k", is(resp.Bulk(round[2]))))},
		{"a pick of unknown outcome that did not", Pools(), true, append(picked(round[:4]...),
			op(50, never, "PICK k", lost), op(52, 53, "PICK k", is(resp.Bulk(round[4]))), info(1, 1, 1, 2))},
		{"a pick that counted twice", Pools(), false, append(picked(round[:1]...), op(50, never, "PICK k", lost), info(0, 0, 1, 2))},
		{"a write of the same weights that levels the pool", Pools(), false, append(picked(round[:3]...),
			op(50, 51, "ZADD k", is(resp.Int(0))), op(52, 53, "PICK k", is(resp.Bulk(round[0]))))},
	})
}
