package testnode

import (
	"context"

	"coordd/commands"
	"coordd/frontend/shard"
	"coordd/internal/submit"
)

// Group is a group as the server has them. A test's wrapper embeds it rather than shard.Group, which would hide
// Submit. The groups of package shardtest implement it too.
type Group interface {
	shard.Group
	submit.Log
}

// GroupLog is the least that Local needs of a log. Its ReadIndex and Now are used if it has them.
type GroupLog interface {
	shard.Log
	submit.Log
	Read(ctx context.Context) (nowMillis int64, err error)
}

// Local is shard.Local for a log that has Submit. All proposals go through that method.
func Local(log GroupLog, engine *commands.Engine) Group { return local{shard.Local(log, engine), log} }

// Single returns a cluster whose only group is Local.
func Single(log GroupLog, engine *commands.Engine) shard.Cluster {
	return shard.Fixed([]shard.Group{Local(log, engine)}, nil)
}

type local struct {
	shard.Group
	submit.Log
}

func (l local) Propose(ctx context.Context, cmds [][]byte) ([][]byte, error) {
	return l.Submit(ctx, cmds, submit.Options{}).Wait()
}

func (local) ProposeNotify(context.Context, [][]byte, func()) ([][]byte, error) {
	panic("testnode: a wrapper hides Submit, so the test does not take the server's path")
}

// Answered returns the Future of a proposal that has its result.
func Answered(replies [][]byte, err error) submit.Future {
	return submit.Func(func() ([][]byte, error) { return replies, err })
}
