package commands

// refusalsV1 has the reasons that feature version 1 words differently. A refusal can be
// the reply of a log entry, through FENCE, so all replicas must give the same text.
var refusalsV1 = map[string]string{
	"latency|graph":  "it draws with letters what another word tells in figures",
	"migrate":        "keys do not wander between servers one by one",
	"restore-asking": "no slot is ever on its way from one node to another",
	"script|debug":   "a program runs as a part of the log, which cannot stop for a debugger",
}

// refusedOnlyInV1 has the commands that have a row from feature version 2 on.
var refusedOnlyInV1 = map[string]Refusal{
	"replconf": {"replconf", whyRaft, howToJoin},
	"sync":     {"sync", whyRaft, howToJoin},
}
