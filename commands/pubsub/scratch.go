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
