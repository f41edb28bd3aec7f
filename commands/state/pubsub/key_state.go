package pubsub

import (
	"strconv"
	"strings"

	"coordd/commands/core"
	"coordd/internal/features"
	"coordd/store"
)

// scratchNode has the counts in a store.Scratch, which needs only their totals.
const scratchNode = ""

// receiversState gives a store.Scratch the numbers that PUBLISH and SPUBLISH reply for a channel.
var receiversState = core.KeyState{Name: "receivers", Kind: store.NeedsChannel, Export: exportReceivers, Import: importReceivers}

func exportReceivers(tx *store.Tx, channel string) string {
	c := countsOf(tx)
	plain, _ := c.receivers(core.Message{Channel: channel})
	shard, _ := c.receivers(core.Message{Channel: channel, Shard: true})
	return strconv.Itoa(plain) + " " + strconv.Itoa(shard)
}

func importReceivers(tx *store.Tx, channel, data string) {
	c := countsOf(tx)
	plain, shard, _ := strings.Cut(data, " ")
	c.set(scratchNode, Topic{Channel, channel}, parseCount(plain))
	c.set(scratchNode, Topic{ShardChannel, channel}, parseCount(shard))
}

// patternReceiversState follows receiversState. It separates the receivers by pattern from the
// subscribers that NUMSUB counts.
var patternReceiversState = core.KeyState{
	Name: "pattern receivers", Kind: store.NeedsChannel, Export: exportPatternReceivers, Import: importPatternReceivers,
}

func exportPatternReceivers(tx *store.Tx, channel string) string {
	if tx.FeatureVersion() < features.V4 {
		return ""
	}
	c := countsOf(tx)
	all, _ := c.receivers(core.Message{Channel: channel})
	if byPattern := all - c.total(Topic{Channel, channel}); byPattern > 0 {
		return strconv.Itoa(byPattern)
	}
	return ""
}

func importPatternReceivers(tx *store.Tx, channel, data string) {
	c := countsOf(tx)
	byPattern := parseCount(data)
	direct := Topic{Channel, channel}
	literal := strings.NewReplacer(`\`, `\\`, `*`, `\*`, `?`, `\?`, `[`, `\[`).Replace(channel)
	c.set(scratchNode, direct, c.total(direct)-byPattern)
	c.set(scratchNode, Topic{Pattern, literal}, byPattern)
}
