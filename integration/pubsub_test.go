package integration

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"coordd/commands/transcript"
	"coordd/integration/internal/rig"
	"coordd/internal/testing/short"
	"coordd/internal/testing/testrig/cluster"
	"coordd/resp"
)

// COMMAND INFO describes these commands as Redis does.
func TestPubSubRowsAreRedis(t *testing.T) {
	short.Skip(t)
	theirs, ok := transcript.StartRedis(t)
	if !ok {
		return
	}
	ours := cluster.Start(t, cluster.Options{Binary: rig.Binary(t), Nodes: 1}).Nodes[0].Addr
	for _, name := range []string{
		"publish", "spublish", "subscribe", "psubscribe", "ssubscribe", "unsubscribe", "punsubscribe", "sunsubscribe",
		"pubsub|channels", "pubsub|numsub", "pubsub|numpat", "pubsub|shardchannels", "pubsub|shardnumsub", "pubsub|help",
	} {
		var rows [2]string
		for i, addr := range []string{ours, theirs} {
			reply, err := cluster.Do(addr, "COMMAND", "INFO", name)
			if err != nil || len(reply.Elems) != 1 || len(reply.Elems[0].Elems) != 10 {
				t.Fatalf("%s: %+v %v", name, reply, err)
			}
			row := reply.Elems[0].Elems
			for _, unordered := range []int{2, 6} {
				slices.SortFunc(row[unordered].Elems, func(a, b resp.Reply) int { return strings.Compare(a.Str, b.Str) })
			}
			var b bytes.Buffer
			for at, e := range row {
				if at != 7 { // tips, which differ: here they speak of the whole cluster
					fmt.Fprintln(&b, strings.Join(transcript.Render(e), " "))
				}
			}
			rows[i] = b.String()
		}
		if rows[0] != rows[1] {
			t.Errorf("%s:\n%s\nRedis:\n%s", name, rows[0], rows[1])
		}
	}
}
