package late

import "strings"

// The loops that can outlast an error reply.
const (
	allLoops = "election view watch worker"
	noLoops  = "none"
)

// errorTable has a row for each error prefix of the server.
var errorTable = []struct {
	reply     string
	survivors string // the loops that try again; the others end with the error
	reported  bool   // they must tell the application
}{
	{"OOM", allLoops, true},
	{"DISKFULL", allLoops, true},
	{"BUSY", allLoops, true},

	{"CLUSTERDOWN", allLoops, false},
	{"LOADING", allLoops, false},
	{"MOVED 1 127.0.0.1:1", allLoops, false},
	{"TRYAGAIN", allLoops, false},
	{"UNKNOWN", allLoops, false},

	{"COMPACTED", "view watch", false},
	{"STALE", "none or election", false}, // in Go a waiter's requests overlap, so it expects that
	{"UNBLOCKED", "view watch", false},

	{"BUSYGROUP", noLoops, false},
	{"BUSYKEY", noLoops, false},
	{"CROSSSLOT", noLoops, false},
	{"DEADLOCK", noLoops, false},
	{"DENIED", noLoops, false},
	{"ERR", noLoops, false},
	{"EXECABORT", noLoops, false},
	{"FENCED", noLoops, false},
	{"INVALIDOBJ", noLoops, false},
	{"NOAUTH", noLoops, false},
	{"NOGOODSLAVE", noLoops, false},
	{"NOGROUP", noLoops, false},
	{"NOLEASE", noLoops, false},
	{"NOPERM", noLoops, false},
	{"NOPROTO", noLoops, false},
	{"NOQUORUM", noLoops, false},
	{"NOSCRIPT", noLoops, false},
	{"NOTBUSY", noLoops, false},
	{"UNKILLABLE", noLoops, false},
	{"WRONGPASS", noLoops, false},
	{"WRONGTYPE", noLoops, false},
}

const (
	loopsBegin = "LOCK NAME:election other 600000 -> ; loops NAME -> started; "
	loopsEnd   = "UNLOCK NAME:election other -> 1; SADD NAME:view x -> 1; SADD NAME:watch x -> 1; RPUSH NAME:worker x -> 1; until served -> "
)

// ErrorCases returns a case for each error prefix, and one for a full node.
func ErrorCases() []Case {
	rows := []row{
		{"a full node", "loops", loopsBegin + "full; sleep; until running -> " + allLoops + "; up; " + loopsEnd + allLoops},
		{"OOM for a new view", "loops", "refuse OOM for a test; loops NAME -> failed"},
	}
	for _, e := range errorTable {
		reply := e.reply
		if !strings.Contains(reply, " ") {
			reply += " for a test"
		}
		steps := loopsBegin + "refuse " + reply + "; refused 4; until running -> " + e.survivors + "; "
		if e.reported {
			steps += "until reported -> " + e.survivors + "; "
		}
		rows = append(rows, row{e.reply, "loops", steps + "up; " + loopsEnd + e.survivors + "; close"})
	}
	return expand(rows)
}
