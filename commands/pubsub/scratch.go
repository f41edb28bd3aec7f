package pubsub

import (
	"strconv"
	"strings"

	"coordd/commands"
	"coordd/store"
)

// keyState gives a store.Scratch the numbers that PUBLISH and SPUBLISH reply for a channel.
var keyState = commands.KeyState{Name: "receivers", Kind: store.NeedsChannel, Export: exportReceivers, Import: importReceivers}

func exportReceivers(tx *store.Tx, channel string) string {
	plain, _ := censusOf(tx).receivers(commands.Message{Channel: channel})
	shard, _ := censusOf(tx).receivers(commands.Message{Channel: channel, Shard: true})
	return strconv.Itoa(plain) + " " + strconv.Itoa(shard)
}

func importReceivers(tx *store.Tx, channel, data string) {
	plain, shard, _ := strings.Cut(data, " ")
	censusOf(tx).set("", topicName{channels, channel}.String(), number(plain))
	censusOf(tx).set("", topicName{shards, channel}.String(), number(shard))
}

// patternState follows keyState. It tells the receivers by pattern from the subscribers that NUMSUB counts.
var patternState = commands.KeyState{
	Name: "pattern receivers", Kind: store.NeedsChannel,
	Export: func(tx *store.Tx, channel string) string {
		if tx.FeatureVersion() < store.FeatureV4 {
			return ""
		}
		all, _ := censusOf(tx).receivers(commands.Message{Channel: channel})
		if byPattern := all - censusOf(tx).of(topicName{channels, channel}); byPattern > 0 {
			return strconv.Itoa(byPattern)
		}
		return ""
	},
	Import: func(tx *store.Tx, channel, byPattern string) {
		c, direct := censusOf(tx), topicName{channels, channel}
		literal := strings.NewReplacer(`\`, `\\`, `*`, `\*`, `?`, `\?`, `[`, `\[`).Replace(channel)
		c.set("", direct.String(), c.of(direct)-number(byPattern))
		c.set("", topicName{patterns, literal}.String(), number(byPattern))
	},
}
