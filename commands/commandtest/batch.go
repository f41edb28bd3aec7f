package commandtest

import "coordd/commands/core"

// CountCommands returns the number of commands in a proposal, counting each one in a batch.
func CountCommands(proposal [][]byte) (n int) {
	args := make([]string, 0, 16) // reused, for tests that count allocations
	for _, cmd := range proposal {
		if !core.IsBatch(cmd) {
			n++
			continue
		}
		_, rest, err := core.CutBatchHeader(cmd)
		for ; len(rest) > 0 && err == nil; n++ {
			var c core.Command
			c, args, err = core.CutCommand(args[:0], rest)
			rest = rest[c.Size:]
		}
	}
	return n
}
