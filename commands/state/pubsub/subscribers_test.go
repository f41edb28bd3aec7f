package pubsub

import (
	"slices"
	"testing"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/internal/logcmd"
	"coordd/resp"
	"coordd/ring"
	"coordd/store"
)

func TestSentinelChannelsAreSorted(t *testing.T) {
	if !slices.IsSorted(sentinelChannels) {
		t.Error("the list of channels is searched and must be sorted")
	}
}

func TestMalformedRegistrationsChangeNothing(t *testing.T) {
	engine := commands.NewEngine(commands.NewTable(Commands(IsServerChannel)), store.New(ring.SlotOf))
	index := uint64(0)
	apply := func(args ...string) resp.Reply {
		index++
		reply, _, err := resp.Parse(engine.Apply(index, 1, [][]byte{core.EncodeCommand(nil, 0, args)})[0])
		if err != nil {
			t.Fatal(err)
		}
		return reply
	}
	for _, args := range [][]string{
		{logcmd.Subscribers, "n", "x", "1"}, {logcmd.Subscribers, "n", "1", "x"}, {logcmd.Subscribers, "n", "1", "1", "cnews"},
		{logcmd.ForgetSubscribers, "n", "x"},
	} {
		if reply := apply(args...); !reply.IsError() {
			t.Errorf("%q: %v", args, reply)
		}
	}
	apply(logcmd.Subscribers, "n", "1", "1", "", "1", "xnews", "1", "cnews", "1")
	apply(logcmd.Subscribers, "n", "0", "1", "cnews", "5") // an earlier start
	var counted []Count
	engine.Inspect(0, func(tx *store.Tx) {
		for k := range Kind(Kinds) {
			countsOf(tx).totals(k).Each(func(text, count string) bool {
				counted = append(counted, Count{Topic{k, text}, parseCount(count)})
				return true
			})
		}
	})
	if want := []Count{{Topic{Channel, "news"}, 1}}; !slices.Equal(counted, want) {
		t.Errorf("counted %v, want %v", counted, want)
	}
}
