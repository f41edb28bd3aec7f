package load

import (
	"slices"
	"testing"

	"coordd/resp"

	"github.com/anishathalye/porcupine"
)

func TestKeysExpireOnTime(t *testing.T) {
	keys := expiringKeys(&Clock{failovers: true})
	read := func(at int64, got resp.Reply) []porcupine.Operation {
		return []porcupine.Operation{op(0, ms, "SET k a NX GET PX 400", is(resp.Null)), op(at*ms, (at+1)*ms, "GET k", is(got))}
	}
	bite(t, []biteCase{
		{"present within the TTL", keys, true, read(300, resp.Bulk("a"))},
		{"gone after the TTL", keys, true, read(410, resp.Null)},
		{"gone early", keys, false, read(300, resp.Null)},
		{"replaced early", keys, false, read(300, resp.Bulk("b"))},
		{"extended by an outage", keys, false, read(5000, resp.Bulk("a"))},
	})
}

func TestOutagesExtendLeases(t *testing.T) {
	leases := Leases(&Clock{failovers: true})
	grant := []porcupine.Operation{op(0, ms, "LOCK k x 300", is(resp.Int(1)))}
	refused := func(from, to int64) (ops []porcupine.Operation) {
		for at := from; at <= to; at += 50 {
			ops = append(ops, op(at*ms, (at+1)*ms, "LOCK k y 300", is(resp.Null)))
		}
		return ops
	}
	bite(t, []biteCase{
		{"held after an outage", leases, true, slices.Concat(grant, refused(7000, 7200))},
		{"never expires", leases, false, slices.Concat(grant, refused(50, 2000))},
		{"never expires after an outage", leases, false, slices.Concat(grant, refused(7000, 9000))},
		{"reset by each outage", leases, false, slices.Concat(grant, refused(1000, 1500), refused(3000, 3500), refused(5000, 5500))},
	})
}
