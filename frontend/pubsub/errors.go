package pubsub

import (
	"coordd/commands/core"
	"coordd/resp"
)

var errNotReady = resp.Error("LOADING Redis is loading the dataset in memory")

var errSubscriptionMemory = resp.Error("OOM this node's subscriptions would need more memory than 'request-max-memory' allows; none was added")

// help lists the subcommands in Redis's words for them.
func help(*core.Client, []string) resp.Reply {
	lines := []string{
		"PUBSUB <subcommand> [<arg> [value] [opt] ...]. Subcommands are:",
		"CHANNELS [<pattern>]",
		"    The channels that somebody listens to, on any node.",
		"NUMPAT",
		"    How many patterns somebody listens to.",
		"NUMSUB [<channel> ...]",
		"    How many listen to each of the channels, patterns left out.",
		"SHARDCHANNELS [<pattern>]",
		"    The shard channels that somebody listens to, on any node.",
		"SHARDNUMSUB [<shardchannel> ...]",
		"    How many listen to each of the shard channels.",
		"HELP",
		"    This help.",
	}
	replies := make([]resp.Reply, len(lines))
	for i, l := range lines {
		replies[i] = resp.Simple(l)
	}
	return resp.Array(replies...)
}
