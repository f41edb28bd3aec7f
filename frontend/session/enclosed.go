package session

import (
	"coordd/commands/core"
	"coordd/commands/trait"
	"coordd/resp"
)

// A read whose cost depends on its values stays out of the log, where it would delay all writes on every node.
// Between two writes that costs the pipeline a commit, so such an enclosed read joins them unless it turns out
// to be large. In one group apply finds that out: it gives the read low limits (store.Cost.Brief), and stops the
// batch there. A transaction across groups cannot stop, so the values are measured first (sizes.go).

const (
	// The slow reads between two writes together save one commit, and then run on every replica instead of one.
	// So none of them is enclosed if they are more than readsPerCommit, or have more than wordsPerCommit.
	readsPerCommit, wordsPerCommit = 16, 256
	// maxEnclosed is how many enclosed reads a proposal may have. At their limit each takes apply about 0.1 ms.
	maxEnclosed = 64
)

// isSlowRead reports whether a command is a read that may take long or return many values.
func isSlowRead(spec *core.Spec) bool {
	return spec.Flags&core.Read != 0 && (spec.Flags&(core.Fast|core.AllShards) != core.Fast || spec.Is(trait.ManyValues))
}

// isWrite takes nil for an unknown command.
func isWrite(spec *core.Spec) bool { return spec != nil && spec.Flags&core.Write != 0 }

// reachesWrite reports whether some commands have a write, and so little to read before it that its commit is worth saving.
func reachesWrite(specs []*core.Spec, cmds []resp.Command) bool {
	reads, words := 0, 0
	for i, spec := range specs {
		switch {
		case isWrite(spec):
			return true
		case spec != nil && isSlowRead(spec):
			if reads, words = reads+1, words+len(cmds[i].Args); reads > readsPerCommit || words > wordsPerCommit {
				return false
			}
		}
	}
	return false
}

// mayEnclose reports whether apply can stop a slow read without a trace.
func (c *connection) mayEnclose(spec *core.Spec, args []string) bool {
	switch {
	case reachesOtherKeys(spec, args), spec.Flags&core.NotKeys != 0:
		return false
	case c.state.NoTouch, c.needsRules(spec, args): // the low limits apply to no wrapper or script
		return false
	}
	severalKeys := spec.Keys.Find != nil || spec.Keys.First != spec.Keys.Last
	return !severalKeys || !c.node.PubSub.EventsEnabled() // a second run would repeat its keymiss events
}

// leftLog reports whether an enclosed read has turned out to be large.
func (o *op) leftLog() bool { return o.enclosed && o.slow }
