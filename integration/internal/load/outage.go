package load

import (
	"cmp"
	"slices"
	"time"

	"github.com/anishathalye/porcupine"
)

// outageGap is the longest pause between replies that counts as normal service.
// Shorter outages, such as a leadership transfer, are covered by leaseSlack.
const outageGap = int64(250 * time.Millisecond)

// withOutages returns a clock for checking the leases in one key's history. The server
// adds time without a working leader to leases. Prompt replies show when the key's
// group had one; every longer gap between them may have been an outage.
func (c *Clock) withOutages(ops []porcupine.Operation) *Clock {
	if c == nil || !c.failovers {
		return c
	}
	served := []int64{0}
	var end int64
	for _, op := range ops {
		if op.Output.(outcome).unknown {
			continue
		}
		end = max(end, op.Return)
		if op.Return-op.Call <= outageGap {
			served = append(served, op.Return)
		}
	}
	served = append(served, end)
	slices.Sort(served)
	derived := &Clock{spans: c.all()}
	for i, to := range served[1:] {
		if from := served[i]; to-from > outageGap {
			derived.outages = append(derived.outages, span{from, to})
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, pause := range c.pauses {
		derived.outages = append(derived.outages, span{pause.from, min(pause.to, end)})
	}
	slices.SortFunc(derived.outages, func(a, b span) int { return cmp.Compare(a.from, b.from) })
	return derived
}

// afterUptime returns the time at which d ns outside outages have passed since from.
func (c *Clock) afterUptime(from, d int64) int64 {
	end := from + d
	if c == nil {
		return end
	}
	for _, o := range c.outages {
		if o.to > max(o.from, from) && o.from < end {
			end += o.to - max(o.from, from)
			from = o.to // outages may overlap
		}
	}
	return end
}
