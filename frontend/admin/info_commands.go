package admin

import (
	"fmt"
	"strconv"
	"strings"

	"coordd/commands"
)

// Statistics are what INFO shows of the commands that were carried out. Safe
// for many goroutines; each list is sorted.
type Statistics interface {
	Commands() []commands.CommandStat
	Errors() []commands.ErrorStat
	Latencies() []commands.LatencyStat
}

func (a *admin) infoCommandStats(p *page) {
	for _, c := range a.Statistics.Commands() {
		each := float64(c.Micros) / float64(max(c.Calls, 1))
		p.line("cmdstat_"+c.Name, fmt.Sprintf("calls=%d,usec=%d,usec_per_call=%.2f,rejected_calls=%d,failed_calls=%d",
			c.Calls, c.Micros, each, c.Rejected, c.Failed))
	}
}

func (a *admin) infoErrorStats(p *page) {
	for _, e := range a.Statistics.Errors() {
		p.line("errorstat_"+inName(e.Code), fmt.Sprintf("count=%d", e.Count))
	}
}

// inName is a text as it can stand in the name of a field, as in Redis: a program may
// answer an error of any code.
var inName = strings.NewReplacer("#", "_", ":", "_", "\r", "_", "\n", "_").Replace

func (a *admin) infoLatencyStats(p *page) {
	for _, l := range a.Statistics.Latencies() {
		var points []string
		for _, at := range l.Points {
			points = append(points, fmt.Sprintf("p%s=%.3f", strconv.FormatFloat(at.Percentile, 'f', -1, 64), at.Micros))
		}
		p.line("latency_percentiles_usec_"+l.Name, strings.Join(points, ","))
	}
}
