package commands_test

import (
	"fmt"
	"strings"
	"testing"

	"coordd/commands"
	"coordd/commands/internal/enginetest"
	"coordd/commands/transcript"
	"coordd/internal/redistest"
	"coordd/resp"
	"coordd/store"
)

func TestIdempotencyNeedsFeatureVersion3(t *testing.T) {
	l := enginetest.NewLog(t)
	l.Engine.SetFeatureVersion(store.FeatureV2)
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

func TestStreamNodeLimitsAgainstRedis(t *testing.T) {
	server := transcript.NewTCP(redistest.Start(t, redistest.Redis8))
	t.Cleanup(server.Close)
	do := func(line string) resp.Reply {
		reply, err := server.Do("", resp.RESP2, strings.Fields(line))
		if err != nil || reply.IsError() {
			t.Fatalf("%s: %v %v", line, reply, err)
		}
		return reply
	}
	for _, limits := range []store.StreamNodeLimits{{Entries: 1}, {Entries: 7, Bytes: 4096}, {Bytes: 200}, {Entries: 150}, {}} {
		l := enginetest.NewLog(t)
		l.Do(1, commands.SetStreamNodeLimits(limits)...)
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
