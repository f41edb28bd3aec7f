package metrics

import (
	"slices"

	"coordd/frontend/observe"
)

// errorCodes have their own label value. A script can reply with any text, even a key name.
var errorCodes = []string{
	"BUSYGROUP", "BUSYKEY", "CLUSTERDOWN", "CROSSSLOT", "DEADLOCK", "DISKFULL", "ERR", "EXECABORT", "FENCED", "MOVED", "NOAUTH",
	"NOGROUP", "NOPERM", "NOSCRIPT", "OOM", "UNKNOWN", "WRONGPASS", "WRONGTYPE", otherCode,
}

const otherCode = "other"

// AddCommands exports the statistics behind INFO commandstats, latencystats and errorstats.
func (r *Registry) AddCommands(recorder *observe.Recorder) {
	bounds := exponential(1<<14, 2, 21) // 16 µs to 17 s, on the recorder's own bucket boundaries
	r.Add(func(s *Scrape) {
		for _, c := range recorder.Commands() {
			s.Counter("commands_total", "Commands executed for this node's clients.", c.Calls, "command", c.Name)
			s.Counter("command_errors_total", "Executed commands that returned an error.", c.Failed, "command", c.Name)
			s.Counter("commands_rejected_total", "Commands refused before execution.", c.Rejected, "command", c.Name)
		}
		for _, d := range recorder.Distributions(bounds) {
			s.histogram("command_duration_seconds", "Command latency. Pipelined commands share their batch's time.",
				bounds, d.Below, d.Count, d.Sum, "command", d.Name)
		}
		counts := map[string]uint64{}
		for _, e := range recorder.Errors() {
			if !slices.Contains(errorCodes, e.Code) {
				e.Code = otherCode
			}
			counts[e.Code] += e.Count
		}
		for _, code := range errorCodes {
			s.Counter("error_replies_total", "Error replies by prefix.", counts[code], "code", code)
		}
	})
}
