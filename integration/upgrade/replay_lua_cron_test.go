package upgrade

import (
	"time"

	"coordd/commands"
)

// repeatedHourLog runs a job through the end of daylight saving, which feature version 9 does not skip.
func repeatedHourLog() replayLog {
	start := time.UnixMilli(1_720_000_000_000) // of every replay
	firstPass := time.Date(2024, 10, 27, 0, 30, 0, 0, time.UTC)
	schedule := []string{"SCHEDULE", "q", "a", "CRON", "*/20 * * * *", "TZ", "Europe/Berlin"}
	entries := []logEntry{{
		Advance: firstPass.Sub(start).Milliseconds(),
		Args:    commands.ResolveZone(schedule, func() time.Time { return firstPass }),
	}}
	for range 6 {
		entries = append(entries, entriesOf("+1200000 LLEN q")...)
	}
	return replayLog{Entries: entries}
}

// tableOrderLog runs a script and a function before and after a raise. From feature version 9, they store Redis's JSON.
func tableOrderLog() replayLog {
	const script = "return redis.call('SADD', 's', cjson.encode({user = 'ann', kind = 'mail', id = 7}))"
	load := logEntry{Args: []string{"FUNCTION", "LOAD", "#!lua name=l\nredis.register_function('f', function() " + script + " end)"}}
	eval := logEntry{Args: []string{"EVAL", script, "0"}}
	call := logEntry{Args: []string{"FCALL", "f", "0"}}
	return replayLog{Raised: true, Entries: []logEntry{load, eval, call, call, eval, {Args: []string{"SCARD", "s"}}}}
}
