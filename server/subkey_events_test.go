package server_test

import (
	"slices"
	"testing"

	"coordd/internal/features"
	"coordd/internal/testing/redistest"
	"coordd/internal/testing/testwait"
	"coordd/resp"
)

// subkeyMessages returns what a story of hash commands publishes.
func subkeyMessages(t *testing.T, addr string) (messages []string) {
	c, listener := dialRESP(t, addr, "FLUSHALL"), dialRESP(t, addr, "PSUBSCRIBE __*")
	for _, line := range []string{
		"CONFIG SET notify-keyspace-events VITSKEhg", "HSET h a 1 b 2 a 3", "HSET a|b\nc x\ny 1  2",
		"CONFIG SET notify-keyspace-events STIVg", "HSET h z 1",
		"CONFIG SET notify-keyspace-events Th", "HSETNX h a 1", "HSETNX h c 1", "HMSET h d 1 e 1 f 1 g 1", "HINCRBY h a 1", "HINCRBYFLOAT h a 1",
		"HDEL h b no b", "HEXPIRE h 100 FIELDS 4 a no c a", "HEXPIRE h 100 NX FIELDS 2 a d", "HPERSIST h FIELDS 3 a e c",
		"HEXPIRE h 0 FIELDS 3 d no d", "HGETDEL h FIELDS 2 e no", "HGETEX h EX 100 FIELDS 2 f no", "HGETEX h PERSIST FIELDS 2 f g",
		"HSETEX h EX 100 FIELDS 2 p 1 q 2", "HSETEX h EXAT 1 FIELDS 2 p 1 r 2", "HSETEX h FNX FIELDS 1 a 1", "HPEXPIRE h 50 FIELDS 1 g",
	} {
		if reply := sendEach(t, c, line); reply.IsError() {
			t.Fatalf("%s: %s", line, reply.Str)
		}
		if line[0] == 'H' && line[1] != 'P' { // a later CONFIG SET must not overtake its messages
			sendEach(t, c, "PUBLISH __done x")
			messages = append(messages, receiveUntil(t, listener, "__done")...)
		}
	}
	return append(messages, receiveUntil(t, listener, "__subkeyevent@0__:hexpired")...)
}

func receiveUntil(t *testing.T, listener *resp.Client, channel string) (messages []string) {
	for {
		m, err := listener.Receive()
		must(t, err)
		if messages = append(messages, m.Elems[2].Str+" "+m.Elems[3].Str); m.Elems[2].Str == channel {
			return messages
		}
	}
}

func TestSubkeyNotificationsAreThoseOfRedis(t *testing.T) {
	t.Parallel()
	want, c := subkeyMessages(t, redistest.Start(t, redistest.Redis8)), startPlaced(t, 2, [][]int{{0}})
	for i, node := range c.Nodes { // the second has no replica
		testwait.Until(t, "feature version 3", func() bool { return node.Server().Node().Raft().FeatureVersion() >= features.V3 })
		if got := subkeyMessages(t, node.Addr()); !slices.Equal(got, want) {
			t.Errorf("node %d:\n got %q\nwant %q", i, got, want)
		}
	}
}
