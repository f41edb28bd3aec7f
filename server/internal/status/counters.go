package status

import (
	"cmp"
	"sync/atomic"
	"time"

	"coordd/commands"
	"coordd/frontend/admin"
	"coordd/server/internal/metrics"
)

// Stat declares a number that INFO, Prometheus or both report.
type Stat struct {
	Info    string   // INFO field, if any
	Section string   // its section, in Counters.Others
	Metric  string   // Prometheus name without the prefix, if any
	Labels  []string // alternating names and values
	Help    string
	Gauge   bool // the value can fall
	Value   func() uint64
}

// Counters reports a node's statistics. It is safe for concurrent use.
type Counters struct {
	Started time.Time
	Stats   func() []Stat // of the section Stats; called once for each report that has it
	Others  []Stat        // of other sections

	// Counts that no other component keeps.
	Expired, ExpiredMembers, EvictedScripts atomic.Uint64

	base atomic.Value // map[string]uint64: the totals at the last Reset, by INFO field
}

// CountExpired counts what an entry has expired, except during log replay.
func (c *Counters) CountExpired(e *commands.Effects) {
	for i := range e.Touched {
		if t := &e.Touched[i]; (t.Expired || t.ExpiredMembers > 0) && e.Now >= c.Started.UnixMilli() {
			c.ExpiredMembers.Add(uint64(t.ExpiredMembers))
			if t.Expired {
				c.Expired.Add(1)
			}
		}
	}
}

// Reset implements CONFIG RESETSTAT, which restarts the counters of INFO's Stats section.
func (c *Counters) Reset() {
	base := map[string]uint64{}
	for _, s := range c.Stats() {
		if s.Info != "" && !s.Gauge {
			base[s.Info] = s.Value()
		}
	}
	c.base.Store(base)
}

// Info implements admin.Config.Stats.
func (c *Counters) Info(section string) (fields []admin.Stat) {
	base, _ := c.base.Load().(map[string]uint64) // first, so that it never exceeds a value
	stats := c.Others
	if section == "Stats" {
		stats = c.Stats()
	}
	for _, s := range stats {
		if s.Info != "" && cmp.Or(s.Section, "Stats") == section {
			fields = append(fields, admin.Stat{Name: s.Info, Value: s.Value() - base[s.Info]})
		}
	}
	return fields
}

// Collect adds the metrics to a scrape. Reset does not affect them.
func (c *Counters) Collect(scrape *metrics.Scrape) {
	for _, s := range append(c.Stats(), c.Others...) {
		switch {
		case s.Metric == "":
		case s.Gauge:
			scrape.Gauge(s.Metric, s.Help, float64(s.Value()), s.Labels...)
		default:
			scrape.Counter(s.Metric, s.Help, s.Value(), s.Labels...)
		}
	}
}

// Traffic returns the counters from which INFO derives its rates.
func (c *Counters) Traffic() admin.Traffic {
	t := admin.Traffic{Started: c.Started}
	base, _ := c.base.Load().(map[string]uint64)
	for _, s := range c.Stats() {
		if counter := t.Counter(s.Info); counter != nil {
			*counter = s.Value() - base[s.Info]
		}
	}
	return t
}
