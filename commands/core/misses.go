package core

import (
	"slices"
	"strings"

	"coordd/resp"
	"coordd/store"
)

// Reading a missing key emits a keymiss event, if the class is enabled. In apply it
// is one of the entry's effects. Views have none, so the engine passes their misses
// to the OnMiss callback.

// missSources returns the argument positions of the keys for which a write reports misses in Redis.
// from is 0 if it reports none, and to is -1 for the last argument.
func missSources(write string) (from, to int) {
	switch write {
	case "bitfield", "copy", "delex", "getdel", "getex", "getset", "set", "sort", "georadius", "georadiusbymember",
		"xack", "xackdel", "xautoclaim", "xclaim":
		return 1, 1
	case "pfmerge", "xreadgroup":
		return 1, -1
	case "geosearchstore", "zrangestore":
		return 2, 2
	case "sdiffstore", "sinterstore", "sunionstore", "zdiffstore", "zinterstore", "zunionstore":
		return 2, -1
	case "bitop":
		return 3, -1
	}
	return 0, 0
}

// silentReads report no misses: they read metadata or run other commands.
var silentReads = map[string]bool{
	"eval_ro": true, "evalsha_ro": true, "fcall_ro": true, "memory|usage": true, "queuescan": true, "reservedscan": true,
	"schedulescan": true, "failedscan": true, "deadscan": true, "queuefind": true,
	"object|encoding": true, "object|freq": true, "object|idletime": true, "object|refcount": true,
}

// reportsMisses reports whether a command emits keymiss events.
func (s *Spec) reportsMisses(args []string) bool {
	switch {
	case s.Flags&Internal != 0:
		return false
	case s.Flags&Read != 0:
		return !silentReads[s.Name]
	case s.Name == "set":
		return hasKeyword(args[min(3, len(args)):], "get")
	case s.Name == "delex":
		return len(args) > 2
	case s.Name == "bitfield":
		return !hasKeyword(args, "set") && !hasKeyword(args, "incrby")
	}
	from, _ := missSources(s.Name)
	return from > 0
}

func hasKeyword(args []string, word string) bool {
	return slices.ContainsFunc(args, func(arg string) bool { return strings.EqualFold(arg, word) })
}

func (s *Spec) runReportingMisses(tx *store.Tx, args []string) resp.Reply {
	var missed []Event
	tx.Misses(func(db int, key string) {
		missed = append(missed, Event{Class: MissEvents, Name: "keymiss", DB: db, Key: key})
	})
	before := len(tx.Emitted())
	defer tx.Misses(nil)
	reply := s.runTracked(tx, args)
	if len(missed) > 0 {
		tx.EmitAt(before, s.dedupeMisses(tx.DB(), missed, args))
	}
	return reply
}

// dedupeMisses returns one miss per key argument, in order, and one for each other
// key. Handlers may look a key up several times.
func (s *Spec) dedupeMisses(db int, missed []Event, args []string) (once []any) {
	told, first := map[string]bool{}, map[string]int{}
	for i, e := range slices.Backward(missed) {
		if e.DB == db {
			first[e.Key] = i
		}
	}
	from, to := missSources(s.Name)
	for i := range s.Keys.In(args) {
		told[args[i]] = true
		if from > 0 && (i < from || i > to && to >= 0) {
			continue
		}
		if at, is := first[args[i]]; is {
			once = append(once, missed[at])
		}
	}
	for _, e := range missed {
		if !told[e.Key] {
			told[e.Key] = true
			once = append(once, e)
		}
	}
	return once
}
