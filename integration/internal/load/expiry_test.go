package load

import (
	"math"
	"testing"
	"testing/synctest"
	"time"

	"coordd/resp"

	"github.com/anishathalye/porcupine"
)

func TestKeysExpireOnTime(t *testing.T) {
	keys := expiringKeys(&Clock{recorded: delays{outages: []span{{ms, 5000 * ms}}}})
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

func TestFrozenCommandExtendsLocks(t *testing.T) {
	resumedAt5s := func(frozenFor time.Duration) Kind {
		clock := &Clock{}
		synctest.Test(t, func(*testing.T) {
			clock.begin(time.Now().Add(-5 * time.Second))
			clock.FrozenCommand(frozenFor)
		})
		return Leases(clock)
	}
	slow := resumedAt5s(2 * time.Second)
	bite(t, []biteCase{
		{"one more TTL and the command", slow, true, heldBetween(4900, 8490)},
		{"longer than that", slow, false, heldBetween(4900, 8510)},
		{"due before the node resumed", slow, false, heldBetween(3690, 5500)},
		{"granted while groups hear of it", slow, true, heldBetween(5990, 7500)},
		{"granted after they have heard", slow, false, heldBetween(6010, 7500)},
		{"too short to be slow", resumedAt5s(249 * time.Millisecond), false, heldBetween(4900, 6210)},
	})
}

func TestLaggingReplicaExtendsLocksOnlyWhileItApplies(t *testing.T) {
	appliedAt5s := func(d time.Duration) Kind {
		clock := &Clock{}
		synctest.Test(t, func(*testing.T) {
			clock.begin(time.Now().Add(-5 * time.Second))
			clock.ApplyingCommand(d)
		})
		return Leases(clock)
	}
	slow := appliedAt5s(2 * time.Second)
	bite(t, []biteCase{
		{"one more TTL and the command", slow, true, heldBetween(4900, 8490)},
		{"longer than that", slow, false, heldBetween(4900, 8510)},
		{"due before the command", slow, false, heldBetween(3690, 5500)},
		{"granted during the command", slow, true, heldBetween(6990, 8500)},
		{"granted after the command", slow, false, heldBetween(7010, 8500)},
		{"too short to be slow", appliedAt5s(249 * time.Millisecond), false, heldBetween(4900, 6210)},
	})
}

// heldBetween is a lock with a TTL of 300 ms that is granted at one time and still held at another, both in ms.
func heldBetween(from, to int64) []porcupine.Operation {
	return []porcupine.Operation{op(from*ms, from*ms, "LOCK k x 300", is(resp.Int(1))), op(to*ms, to*ms, "LOCK k y 300", is(resp.Null))}
}

func TestOnlyRecordedDelaysExtendLocks(t *testing.T) {
	behind := func(d delays) Kind { return Leases(&Clock{recorded: d}) }
	healthy := behind(delays{})
	outage := behind(delays{outages: []span{{100 * ms, 7000 * ms}}})
	outages := behind(delays{outages: []span{{0, 1000 * ms}, {1500 * ms, 3000 * ms}, {3500 * ms, 5000 * ms}}})
	var series delays
	for at := int64(0); at < 20_000*ms; at += 2000 * ms {
		series.slow = append(series.slow, slowCommand{span{at, at + 2000*ms}, 2000 * ms})
	}
	granted := func(at int64) porcupine.Operation { return op(at*ms, (at+1)*ms, "LOCK k x 300", is(resp.Int(1))) }
	refused := func(at int64) porcupine.Operation { return op(at*ms, (at+1)*ms, "LOCK k y 300", is(resp.Null)) }
	unsure := op(ms, math.MaxInt64, "LOCK k z 300", outcome{unknown: true})
	after := func(ops ...porcupine.Operation) []porcupine.Operation { return append(ops, granted(0)) }
	bite(t, []biteCase{
		{"held within the slack", healthy, true, after(refused(1200))},
		{"held while nobody asked", healthy, false, after(refused(1400))},
		{"renewed in time", healthy, true, after(granted(200), refused(1400))},
		{"renewed after its end", healthy, false, after(granted(1400))},
		{"a late grant with an unknown outcome", healthy, true, after(unsure, refused(5000), refused(6000))},
		{"such a grant never expires", healthy, false, after(unsure, refused(5000), refused(7000))},
		{"held after an outage", outage, true, after(refused(7200))},
		{"never expires after an outage", outage, false, after(refused(9000))},
		{"reset by each outage", outages, false, after(refused(5500))},
		{"held while the probe gets no answer", Leases(&Clock{probing: true, served: 100 * ms}), true, after(refused(9000))},
		{"late before the probe fails", Leases(&Clock{probing: true, served: 2000 * ms}), false, after(refused(9000))},
		{"extended by the longest command", behind(series), true, after(refused(3500))},
		{"extended by every command", behind(series), false, after(refused(3700))},
	})
}
