package testnode

import (
	"context"
	"math/rand/v2"

	"coordd/commands"
	"coordd/frontend/shard"
	"coordd/internal/submit"
	"coordd/resp"
	"coordd/ring"
)

// Fixed returns a Cluster whose map never changes. owner maps a slot to an index into
// groups; if it is nil, or there is only one group, the first group owns every slot.
func Fixed(groups []shard.Group, owner func(slot uint16) int) shard.Cluster {
	r := ring.New(1)
	if owner != nil && len(groups) > 1 {
		owned := make([]ring.SlotSet, len(groups))
		for slot := range uint16(ring.Slots) {
			owned[owner(slot)].Add(slot)
		}
		for i := range owned {
			r = r.Assign(owned[i], i+1)
		}
	}
	return &fixed{shard.Map{Ring: r, Groups: len(groups)}, groups}
}

type fixed struct {
	slots  shard.Map
	groups []shard.Group
}

func (f *fixed) Map() *shard.Map             { return &f.slots }
func (f *fixed) Group(index int) shard.Group { return f.groups[index] }

func (f *fixed) AwaitMap(ctx context.Context, _ *shard.Map) error {
	<-ctx.Done()
	return ctx.Err()
}

// GroupLog is the least that Local needs of a log. Its ReadIndex and Now are used if it has them.
type GroupLog interface {
	submit.Log
	Read(ctx context.Context) (nowMillis int64, err error)
}

// Local returns a group that this node always hosts. engine may be nil if View and Now are never called.
func Local(log GroupLog, engine *commands.Engine) shard.Group { return local{log, engine} }

// Single returns a cluster whose only group is Local.
func Single(log GroupLog, engine *commands.Engine) shard.Cluster {
	return Fixed([]shard.Group{Local(log, engine)}, nil)
}

type indexReader interface {
	ReadIndex(context.Context) (int64, error)
}

type local struct {
	GroupLog
	engine *commands.Engine
}

func (l local) Engine() *commands.Engine { return l.engine }
func (l local) Loaded() bool             { return true }
func (l local) WantTouched() func()      { return func() {} }

func (l local) Propose(ctx context.Context, cmds [][]byte) ([][]byte, error) {
	return l.Submit(ctx, cmds, submit.Options{}).Wait()
}

// Hold keeps no order with other commands.
func (l local) Hold(ctx context.Context, cmds [][]byte, options submit.Options) *submit.Held {
	return submit.NewHolder(l).Hold(ctx, cmds, options)
}

func (l local) ReadIndex(ctx context.Context) (int64, error) {
	if log, ok := l.GroupLog.(indexReader); ok {
		return log.ReadIndex(ctx)
	}
	return l.Read(ctx)
}

func (l local) Now() int64 {
	if log, ok := l.GroupLog.(interface{ Now() int64 }); ok {
		return log.Now()
	}
	return l.engine.LogTime()
}

func (l local) View(ctx context.Context, cmds [][]byte) ([]resp.Reply, error) {
	now, err := l.ReadIndex(ctx)
	if err != nil {
		return nil, err
	}
	return l.engine.ViewConfirmed(ctx, now, rand.Uint64(), cmds)
}

// Answered returns the Future of a proposal that has its result.
func Answered(replies [][]byte, err error) submit.Future {
	return submit.Func(func() ([][]byte, error) { return replies, err })
}
