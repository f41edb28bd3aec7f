package streams

import (
	"math"

	"coordd/resp"
	"coordd/store"
)

// deliver makes an entry pending for a consumer. Feature version 1 cannot store the
// order of deliveries.
func deliver(tx *store.Tx, g *store.Group, p store.Pending) {
	if tx.FeatureVersion() < store.FeatureV2 {
		g.Assign(p)
	} else {
		g.Deliver(p)
	}
}

// nextDelivery increments a delivery count. The maximum is XNACK FATAL's mark, and stays.
func nextDelivery(tx *store.Tx, deliveries int64) int64 {
	if deliveries == math.MaxInt64 && tx.FeatureVersion() >= store.FeatureV2 {
		return deliveries
	}
	return deliveries + 1
}

// claimIdle gives the consumer the entries that XREADGROUP's CLAIM selects, longest idle
// first. Deleted entries stay pending.
func (o *xreadOptions) claimIdle(tx *store.Tx, s *store.Stream, g *store.Group) (entries []resp.Reply) {
	now := tx.Now()
	var idle []store.Pending
	g.EachPendingByTime(func(p store.Pending) bool {
		if max(now-p.At, 0) < o.minIdle {
			return false
		}
		if s.Has(p.ID) {
			idle = append(idle, p)
		}
		return o.count == 0 || int64(len(idle)) < o.count
	})
	for _, p := range idle {
		entries = append(entries, withDelivery(entryAt(s, p.ID), max(now-p.At, 0), p.Deliveries))
		g.Deliver(store.Pending{ID: p.ID, Consumer: o.consumer, At: now, Deliveries: nextDelivery(tx, p.Deliveries)})
	}
	if len(idle) > 0 {
		g.SawConsumer(o.consumer, now, true)
	}
	return entries
}

// withDelivery adds the idle time (ms) and the number of earlier deliveries to an entry.
func withDelivery(entry resp.Reply, idle, deliveries int64) resp.Reply {
	return resp.Array(append(entry.Elems, resp.Int(idle), resp.Int(deliveries))...)
}
