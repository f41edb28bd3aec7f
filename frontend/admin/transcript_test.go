package admin

import (
	"flag"
	"strings"
	"testing"

	"coordd/commands/core"
	"coordd/commands/transcript"
)

var update = flag.Bool("update", false, "write the replies into testdata; read the diff before you keep it")

func TestTranscriptsInProcess(t *testing.T) {
	transcript.PlayAll(t, newRig(t), "testdata", transcript.Rules{Update: *update})
}

func TestTranscriptsAgainstRedis(t *testing.T) {
	player, ok := transcript.RedisPlayer(t)
	if !ok {
		return
	}
	transcript.PlayAll(t, player, "testdata", transcript.Rules{Redis: true, WallClock: true})
}

// Every local command has a transcript named after it (or after its
// container) in which it is called.
func TestEveryRowHasATranscript(t *testing.T) {
	r := newRig(t)
	called := r.Transcribed(t, func(command string) string { return strings.Split(command, "|")[0] })
	table := r.OwnTable()
	for _, s := range table.All() {
		for _, spec := range append([]*core.Spec{s}, table.Subs(s.Name)...) {
			if spec.Conn != nil && !called[spec.Name] && spec.Name != "command" && !isElsewhere(spec) {
				t.Errorf("no transcript calls %s", spec.Name)
			}
		}
	}
}
