package pubsub

import (
	"strings"

	"coordd/commands/core"
	"coordd/commands/glob"
	"coordd/commands/trait"
	"coordd/internal/features"
	"coordd/internal/logcmd"
	"coordd/resp"
	"coordd/store"
)

var errCostly = resp.Error("ERR it takes too long to compare this channel with all patterns that clients are subscribed to; nothing was sent")

// SubcommandError is Redis's reply to a subcommand of PUBSUB with too many arguments.
func SubcommandError(name string) resp.Reply {
	name = strings.NewReplacer("\r", " ", "\n", " ").Replace(name)
	return resp.Error("ERR unknown subcommand or wrong number of arguments for '" + name + "'. Try PUBSUB HELP.")
}

// Commands returns PUBLISH, SPUBLISH, PUBSUB without its HELP, and the log commands. PUBLISH refuses the channels
// that isServerChannel reports, which must be pure and the same on all nodes; a server passes IsServerChannel.
func Commands(isServerChannel func(channel string) bool) core.Group {
	return core.Group{
		Name: "pubsub", Specs: rows(isServerChannel),
		SlotStates: []core.SlotState{slotState}, KeyStates: []core.KeyState{receiversState, patternReceiversState},
	}
}

func rows(isServerChannel func(string) bool) []core.Spec {
	const (
		always  = core.PubSub | core.Loading | core.Stale
		publish = core.Write | core.Fast | core.NotKeys | always
		query   = core.Read | always
	)
	return []core.Spec{
		{Name: "publish", Arity: 3, Flags: publish, Traits: trait.MayPublish, Keys: core.Keys{Find: firstChannel}, Since: "2.0.0", Syntax: "channel message", Summary: "Sends a message to a channel's subscribers on all nodes.", Data: publishUnless(isServerChannel)},
		{Name: "spublish", Arity: 3, Flags: publish, Traits: trait.MayPublish, Keys: core.Keys{First: 1, Last: 1, Step: 1}, Since: "7.0.0", Syntax: "shardchannel message", Summary: "Sends a message to a shard channel's subscribers.", Data: publishShard},

		{Name: "pubsub", Arity: -2, Traits: trait.ReadsSubscribers, Since: "2.8.0", Summary: "Inspects the subscriptions of all nodes."},
		{Name: "pubsub|channels", Arity: -2, Flags: query | core.AllShards, Since: "2.8.0", Syntax: "[pattern]", Summary: "Lists the channels that have subscribers.", Data: listChannels(Channel)},
		{Name: "pubsub|numpat", Arity: 2, Flags: query, Since: "2.8.0", Summary: "Counts the patterns that have subscribers.", Data: numPat},
		{Name: "pubsub|numsub", Arity: -2, Flags: query | core.NotKeys, Traits: trait.PerChannel, Keys: core.Keys{Find: allChannels}, Since: "2.8.0", Syntax: "[channel [channel ...]]", Summary: "Counts the subscribers of channels, excluding pattern subscriptions.", Data: numSub(Channel)},
		{Name: "pubsub|shardchannels", Arity: -2, Flags: query | core.AllShards, Since: "7.0.0", Syntax: "[pattern]", Summary: "Lists the shard channels that have subscribers.", Data: listChannels(ShardChannel)},
		{Name: "pubsub|shardnumsub", Arity: -2, Flags: query | core.NotKeys, Traits: trait.PerChannel, Keys: core.Keys{Find: allChannels}, Since: "7.0.0", Syntax: "[shardchannel [shardchannel ...]]", Summary: "Counts the subscribers of shard channels.", Data: numSub(ShardChannel)},

		{Name: logcmd.Subscribers, Arity: -4, Flags: core.Write | core.Internal, Since: "coordd", Summary: "Records a node's subscriber counts.", Data: register},
		{Name: logcmd.Subscribes, Arity: -6, Flags: core.Write | core.Internal, Since: "coordd", Summary: "Starts a subscription at its position in a transaction.", Data: subscribe},
		{Name: logcmd.ForgetSubscribers, Arity: 3, Flags: core.Write | core.Internal, Since: "coordd", Summary: "Removes the subscribers of a node that is down.", Data: forget},
		{Name: logcmd.Missed, Arity: -3, Flags: core.Write | core.Internal, Since: "coordd", Summary: "Publishes the keymiss events of reads.", Data: notifyMisses},
	}
}

// firstChannel and allChannels find the channels by which a command or a subcommand is routed.
func firstChannel([]string) []int     { return core.Positions(1, 1) }
func allChannels(args []string) []int { return core.Positions(2, len(args)-2) }

func publishUnless(isServerChannel func(string) bool) func(*store.Tx, []string) resp.Reply {
	return func(tx *store.Tx, args []string) resp.Reply {
		if isServerChannel(args[1]) {
			return resp.Error("ERR '" + args[1] + "' is a channel of the server's own events, on which nobody else can publish")
		}
		return send(tx, core.Message{Channel: args[1], Payload: args[2]})
	}
}

func publishShard(tx *store.Tx, args []string) resp.Reply {
	return send(tx, core.Message{Channel: args[1], Payload: args[2], Shard: true})
}

// send emits a message and replies with the number of its receivers.
func send(tx *store.Tx, m core.Message) resp.Reply {
	tx.Need(store.NeedsChannel, m.Channel)
	n, ok := countsOf(tx).receivers(m)
	if !ok {
		return errCostly
	}
	tx.Emit(m)
	return resp.Int(int64(n))
}

func numPat(tx *store.Tx, _ []string) resp.Reply {
	return resp.Int(int64(countsOf(tx).totals(Pattern).Len()))
}

func listChannels(k Kind) func(tx *store.Tx, args []string) resp.Reply {
	return func(tx *store.Tx, args []string) resp.Reply {
		pattern := glob.NewMatcher(tx, "*")
		switch {
		case len(args) > 3:
			return SubcommandError(args[1])
		case len(args) == 3 && (args[2] != "" || tx.FeatureVersion() >= features.V2): // version 1 reads "" as "*"
			pattern = glob.NewMatcher(tx, args[2])
		}
		list := []resp.Reply{}
		for _, name := range countsOf(tx).matching(k, &pattern) {
			if tx.Slots().Serves(name) {
				list = append(list, resp.Bulk(name))
			}
		}
		return pattern.Reply(resp.Array(list...))
	}
}

func numSub(k Kind) func(tx *store.Tx, args []string) resp.Reply {
	return func(tx *store.Tx, args []string) resp.Reply {
		c := countsOf(tx)
		list := []resp.Reply{}
		for _, name := range args[2:] {
			tx.Need(store.NeedsChannel, name)
			list = append(list, resp.Bulk(name), resp.Int(int64(c.total(Topic{k, name}))))
		}
		return resp.Array(list...)
	}
}
