package commands_test

import (
	"bytes"
	"testing"

	"coordd/commands"
	"coordd/commands/internal/enginetest"
	"coordd/commands/transcript"
	"coordd/internal/testing/short"
	"coordd/resp"
)

// coldPlayer freezes the store before each command, so that a write gets a different
// copy of a collection than an earlier read. With restore, it also reloads the store,
// which compacts every small collection.
type coldPlayer struct {
	enginetest.Player
	restore bool
}

func (p *coldPlayer) Do(conn string, proto resp.Proto, args []string) (resp.Reply, error) {
	frozen := p.Engine.Freeze()
	defer frozen.Release()
	if p.restore {
		const maxSnapshot = 1 << 20 // keeps transcripts with huge strings quick
		var snapshot bytes.Buffer
		if _, err := frozen.WriteTo(&snapshot); err != nil {
			return resp.Reply{}, err
		}
		p.restore = snapshot.Len() < maxSnapshot
		if err := p.Engine.Restore(&snapshot); err != nil {
			return resp.Reply{}, err
		}
	}
	return p.Player.Do(conn, proto, args)
}

func TestTranscriptsOnColdKeys(t *testing.T) {
	short.Skip(t)
	for _, path := range dataTranscripts(t, commands.NewTable(commands.DataGroups()...)) {
		for name, restore := range map[string]bool{"frozen": false, "compact": true} {
			t.Run(fileName(path)+"/"+name, func(t *testing.T) {
				transcript.Play(t, &coldPlayer{restore: restore}, path, transcript.Rules{})
			})
		}
	}
}
