package load

import (
	"strings"
	"time"

	"coordd/resp"
)

const (
	// requestTimeout is the default of request-timeout. After it a request fails, and a node confirms a
	// subscription that no leader has counted.
	requestTimeout = 10 * time.Second
	// earliestTimeout allows for requests that share a deadline with an earlier one.
	earliestTimeout = requestTimeout - requestTimeout/16
)

// isAllowedTimeout reports whether a reply that has just arrived is a timeout that the manual allows without a
// fault. The keys must be contended in a cluster with several groups. And the request must have been behind a
// series of slow commands (ISOLATION.md).
func (c *worker) isAllowedTimeout(sent time.Time, reply resp.Reply) bool {
	timedOut := isTimeout(reply) && time.Since(sent) >= earliestTimeout
	if !timedOut || !c.contended || !c.Layout.severalGroups.since(sent) {
		return false
	}
	return c.Clock.hadSlowSeries(span{int64(sent.Sub(c.start)), c.now()})
}

// isTimeout includes UNKNOWN, which a write gets if its time runs out after it was proposed.
func isTimeout(r resp.Reply) bool {
	code, _, _ := strings.Cut(r.Str, " ")
	return r.IsError() && (code == "CLUSTERDOWN" || code == "UNKNOWN")
}

// hadSlowSeries reports whether several slow commands together took up most of a time.
func (c *Clock) hadSlowSeries(during span) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	count, covered, reached := 0, int64(0), during.from
	for _, s := range c.recorded.slow { // in the order of their starts
		if s.to <= during.from || s.from >= during.to {
			continue
		}
		end := max(reached, min(s.to, during.to))
		covered += end - max(reached, s.from)
		reached = end
		count++
	}
	return count > 1 && 2*covered > during.to-during.from
}
