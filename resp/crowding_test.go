package resp

import (
	"bytes"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
)

var (
	smallCommand     = sized("GET", 1)
	commandsPerPiece = firstPiece(bytes.Repeat(smallCommand, 2000))/len(smallCommand) + 1
)

// sendPipelines opens connections with long pipelines, which stop at their first command. It returns how many
// more commands are then being served.
func (r *budgetRig) sendPipelines(connections int, first string) int {
	before := r.server.crowding.commands.Load()
	for range connections {
		r.send(sized(first, 1), bytes.Repeat(smallCommand, 2000))
	}
	synctest.Wait()
	return int(r.server.crowding.commands.Load() - before)
}

func TestPipelinesOfManyConnectionsShareALimit(t *testing.T) {
	withBudget(t, func(r *budgetRig) {
		r.sendPipelines(5, "WAIT")
		if got, most := r.sendPipelines(50, "WAIT"), 50*commandsPerPiece; got > most {
			t.Errorf("%d further commands are being served, want at most %d", got, most)
		}
	})
}

func TestBlockedPipelinesDoNotCrowdOthers(t *testing.T) {
	withBudget(t, func(r *budgetRig) {
		r.sendPipelines(5, "BLOCK")
		if got := r.sendPipelines(1, "WAIT"); got <= commandsPerPiece {
			t.Errorf("only %d commands of a pipeline are being served", got)
		}
	})
}

func TestAPieceHasAsManyLargeCommandsAsSmallOnes(t *testing.T) {
	for _, size := range []int{10, 1000, 100_000} {
		command := AppendCommand(nil, "SET", "key", strings.Repeat("v", size))
		if got := firstPiece(bytes.Repeat(command, 100)) / len(command); got != 36 {
			t.Errorf("a piece has %d commands with values of %d bytes", got, size)
		}
	}
}

func TestSplitInputKeepsItsCommands(t *testing.T) {
	withBudget(t, func(r *budgetRig) {
		r.sendPipelines(5, "WAIT")
		many, replies := bytes.Repeat(smallCommand, 300), slices.Repeat([]string{"GET"}, 300)
		for _, c := range []struct {
			input []byte
			reply string
		}{
			{[]byte("PING\r\n"), "PING"},
			{sized("SET", 3*crowdedPiece), "SET"},
			{sized("SET", 3*readSize), "SET"},
			{sized("SET", 2*testBudget), ErrRequestTooLarge.Error()},
		} {
			client := r.send(many, c.input, many)
			r.requireReplies(client, slices.Concat(replies, []string{c.reply}, replies)...)
		}
	})
}
