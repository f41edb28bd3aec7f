package streams

import (
	"math"
	"slices"
	"strings"

	"coordd/commands/internal/handler"
	"coordd/internal/features"
	"coordd/resp"
	"coordd/store"
	"coordd/store/stream"
)

// deliver makes an entry pending for a consumer. Feature version 1 cannot store the
// order of deliveries.
func deliver(tx *store.Tx, g *stream.Group, p stream.Pending) {
	if tx.FeatureVersion() < features.V2 {
		g.Assign(p)
	} else {
		g.Deliver(p)
	}
}

// nextDelivery increments a delivery count. The maximum is XNACK FATAL's mark, and stays.
func nextDelivery(tx *store.Tx, deliveries int64) int64 {
	if deliveries == math.MaxInt64 && tx.FeatureVersion() >= features.V2 {
		return deliveries
	}
	return deliveries + 1
}

// ClaimProbe returns a read-only check of whether an XREADGROUP would claim an entry, or
// nil if it has no CLAIM option.
func ClaimProbe(args []string) func(*store.Tx) bool {
	o, _ := parseXRead(args, 0, features.Latest)
	if !o.claims {
		return nil
	}
	// The check may outlive the buffer that args point into.
	probe := xreadOptions{group: strings.Clone(o.group), minIdle: o.minIdle, count: 1}
	for _, key := range o.keys {
		probe.keys = append(probe.keys, strings.Clone(key))
	}
	return func(tx *store.Tx) bool {
		return slices.ContainsFunc(probe.keys, func(key string) bool {
			s, _ := tx.Stream(key) // nil for another type
			g := s.Group(probe.group)
			return g != nil && len(probe.idleEntries(tx, s, g)) > 0
		})
	}
}

// idleEntries returns the entries that CLAIM selects, longest idle first. It skips
// deleted entries, which stay pending.
func (o *xreadOptions) idleEntries(tx *store.Tx, s *store.Stream, g *stream.Group) (idle []stream.Pending) {
	const stepsPerEntry = 16
	now, toil := tx.Now(), tx.Toil()
	g.EachPendingByTime(func(p stream.Pending) bool {
		if max(now-p.At, 0) < o.minIdle {
			return false
		}
		toil.Steps += stepsPerEntry
		if s.Has(p.ID) {
			idle = handler.Append(tx, idle, p)
		}
		return o.count == 0 || int64(len(idle)) < o.count
	})
	return idle
}

// claimIdle delivers the idle entries to the consumer.
func (o *xreadOptions) claimIdle(tx *store.Tx, s *store.Stream, g *stream.Group, entries *resp.Builder) {
	now, idle := tx.Now(), o.idleEntries(tx, s, g)
	for _, p := range idle {
		entries.Add(withDelivery(entryAt(s, p.ID), max(now-p.At, 0), p.Deliveries))
		g.Deliver(stream.Pending{ID: p.ID, Consumer: o.consumer, At: now, Deliveries: nextDelivery(tx, p.Deliveries)})
	}
	if len(idle) > 0 {
		g.SawConsumer(o.consumer, now, true)
	}
}

// withDelivery adds the idle time (ms) and the number of earlier deliveries to an entry.
func withDelivery(entry resp.Reply, idle, deliveries int64) resp.Reply {
	return resp.Array(append(entry.Elems, resp.Int(idle), resp.Int(deliveries))...)
}
