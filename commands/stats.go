package commands

import (
	"strings"

	"coordd/commands/core"
)

// Tally is how often one command was carried out in a stretch of a connection's
// work.
type Tally struct {
	Spec          *core.Spec
	Calls, Failed uint64
}

// CommandStat is what a node has counted of one command.
type CommandStat struct {
	Name     string
	Calls    uint64
	Micros   uint64 // time they took together
	Rejected uint64 // refused before they were carried out
	Failed   uint64 // of the calls
}

// ErrorStat is how often a node has answered with errors of one kind.
type ErrorStat struct {
	Code  string // the first word: "ERR", "WRONGTYPE" ...
	Count uint64
}

// LatencyStat are percentiles of the time that a command takes.
type LatencyStat struct {
	Name   string
	Points []LatencyPoint
}

// LatencyPoint says that Percentile of 100 calls took no longer than Micros.
type LatencyPoint struct{ Percentile, Micros float64 }

// ErrorCode returns what an error counts as in ErrorStat. Scripts may reply with any text, and
// one that does not begin with a code is an ERR.
func ErrorCode(text string) string {
	const longest = 30 // as in Redis
	if at := strings.IndexByte(text[:min(len(text), longest+1)], ' '); at >= 0 {
		return text[:at]
	}
	return "ERR"
}
