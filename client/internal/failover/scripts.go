package failover

import (
	"regexp"
	"slices"
	"strings"

	"github.com/redis/go-redis/v9"

	"coordd/internal/retry"
)

// clusterError matches the replies with which the cluster reports a failure around a script.
var clusterError = regexp.MustCompile(`^(` +
	`CLUSTERDOWN (no leader |the slot did not finish moving|a transaction across Raft groups)|` +
	`TRYAGAIN (another attempt at this ONCE|the slot moved)|UNKNOWN (the outcome |this write was applied)|` +
	`LOADING Redis is loading|BUSY the script was held back|STALE this seq|ERR max number of clients|` +
	`ERR 'once' requires |MOVED \d+ \S*:\d+$)`)

// ScriptError reports whether cmd's script has returned an error that only looks like the cluster's.
func ScriptError(cmd redis.Cmder) bool {
	err := cmd.Err()
	return (IsReply(err, retry.Failover|retry.Busy|retry.Unblocked) || hasPrefix(err, "STALE")) &&
		!clusterError.MatchString(err.Error()) && runsScript(cmd.Args())
}

func runsScript(args []any) bool {
	const wrapper = 3 // FENCE lock token, and LEASE DO id
	for len(args) > wrapper && isWord(args[0], "fence", "lease") {
		args = args[wrapper:]
	}
	return len(args) > 0 && isWord(args[0], "eval", "evalsha", "fcall", "eval_ro", "evalsha_ro", "fcall_ro")
}

// isWord reports whether an argument is one of some lower-case words, in any case.
func isWord(arg any, words ...string) bool {
	text, _ := arg.(string)
	if b, ok := arg.([]byte); ok {
		text = string(b)
	}
	return slices.Contains(words, strings.ToLower(text))
}
