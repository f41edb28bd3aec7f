package commands_test

import (
	"fmt"
	"reflect"
	"strings"
	"testing"

	"coordd/commands"
	"coordd/commands/internal/enginetest"
	"coordd/commands/transcript"
	"coordd/internal/features"
	"coordd/internal/testing/redistest"
	"coordd/resp"
	"coordd/store"
	"coordd/store/stream"
)

func TestIdempotencyNeedsFeatureVersion3(t *testing.T) {
	l := enginetest.NewLog(t)
	l.Engine.SetFeatureVersion(features.V2)
	expectReply(l, 1, "XADD s IDMP p a * f v", "(error) ERR Invalid stream ID specified as stream command argument")
	expectReply(l, 1, "XCFGSET s", "(error) ERR unknown command 'XCFGSET', with args beginning with: 's'")
}

func TestIdempotencyRunsOnLogTime(t *testing.T) {
	l := enginetest.NewLog(t)
	expectReply(l, 1000, "XADD s IDMP p a * f v", `"1000-0"`)
	l = l.Restored()
	l.Store.AdjustClocks(0, 500_000) // the wall clock steps forward
	expectReply(l, 100_999, "XADD s IDMP p a * f v", `"1000-0"`)
	expectReply(l, 101_000, "XADD s IDMP p a * f v", `"601000-0"`)
}

// startRedis8 returns a function that sends a command, which must succeed, to a new Redis 8.
func startRedis8(t *testing.T) func(line string) resp.Reply {
	server := transcript.NewTCP(redistest.Start(t, redistest.Redis8))
	t.Cleanup(server.Close)
	return func(line string) resp.Reply {
		reply, err := server.Do("", resp.RESP2, strings.Fields(line))
		if err != nil || reply.IsError() {
			t.Fatalf("%s: %v %v", line, reply, err)
		}
		return reply
	}
}

func TestIdempotencySettingsAgainstRedis(t *testing.T) {
	do, l := startRedis8(t), enginetest.NewLog(t)
	both := func(lines ...string) {
		for _, line := range lines {
			do(line)
			l.Do(1, strings.Fields(line)...)
		}
	}
	configure := func(seconds, size int64) {
		do(fmt.Sprintf("CONFIG SET stream-idmp-duration %d stream-idmp-maxsize %d", seconds, size))
		l.Do(1, commands.SetStreamLimits(store.StreamLimits{Idempotency: stream.IdempotencyLimits{Seconds: seconds, PerProducer: size}})...)
		l = l.Restored()
	}
	both("XADD old * f v")
	configure(700, 2)
	both("XADD new * f v", "XGROUP CREATE grouped g 0 MKSTREAM", "COPY old copied", "XADD changed * f v", "XCFGSET changed IDMP-DURATION 900")
	configure(800, 1)
	for _, key := range []string{"old", "new", "grouped", "copied", "changed", "newest"} {
		for _, name := range []string{"a", "b", "c", "b", "a"} {
			both("XADD " + key + " IDMP p " + name + " * f v")
		}
		const first, end = 14, 26 // from idmp-duration to iids-duplicates
		got, want := l.Do(1, "XINFO", "STREAM", key).Elems[first:end], do("XINFO STREAM " + key).Elems[first:end]
		if !reflect.DeepEqual(got, want) {
			t.Errorf("%s: got %v, want %v", key, got, want)
		}
	}
}

func TestStreamNodeLimitsAgainstRedis(t *testing.T) {
	do := startRedis8(t)
	for _, limits := range []stream.NodeLimits{{Entries: 1}, {Entries: 7, Bytes: 4096}, {Bytes: 200}, {Entries: 150}, {}} {
		l := enginetest.NewLog(t)
		l.Do(1, commands.SetStreamLimits(store.StreamLimits{Node: limits, Idempotency: stream.IdempotencyLimits{Seconds: 100, PerProducer: 100}})...)
		do("FLUSHALL")
		do(fmt.Sprintf("CONFIG SET stream-node-max-entries %d stream-node-max-bytes %d", limits.Entries, limits.Bytes))
		for range 320 {
			do("XADD s 1-* field value")
			l.Do(1, "XADD", "s", "1-*", "field", "value")
		}
		l = l.Restored()
		for _, line := range []string{"XTRIM s MAXLEN ~ 165", "XTRIM s MINID ~ 1-310", "XTRIM s MAXLEN ~ 0"} {
			if got, want := l.Do(1, strings.Fields(line)...).Int, do(line).Int; got != want {
				t.Errorf("%+v: %s removed %d entries, want %d", limits, line, got, want)
			}
		}
	}
}
