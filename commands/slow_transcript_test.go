package commands_test

import (
	"testing"
	"testing/synctest"
	"time"

	"coordd/commands"
	"coordd/commands/internal/enginetest"
	"coordd/commands/transcript"
	"coordd/internal/testing/short"
	"coordd/resp"
)

// slowPlayer simulates a server on an overloaded machine. It needs a synctest bubble.
type slowPlayer struct{ enginetest.Player }

func (p *slowPlayer) Advance(ms int64) {
	time.Sleep(time.Duration(ms) * time.Millisecond)
	p.Player.Advance(ms)
}

func (p *slowPlayer) Do(conn string, proto resp.Proto, args []string) (resp.Reply, error) {
	const latencyMillis = 400
	p.Advance(latencyMillis)
	return p.Player.Do(conn, proto, args)
}

// A transcript that fails here would be flaky against real servers. The
// documentation of package transcript says how to mark short durations.
func TestTranscriptsOnASlowServer(t *testing.T) {
	short.Skip(t)
	for _, path := range dataTranscripts(t, commands.NewTable(commands.DataGroups()...)) {
		t.Run(fileName(path), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				transcript.Play(t, &slowPlayer{}, path, transcript.Rules{WallClock: true})
			})
		})
	}
}
