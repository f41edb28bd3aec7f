package shard

import (
	"context"
	"math/rand/v2"

	"coordd/commands"
	"coordd/internal/submit"
	"coordd/resp"
	"coordd/ring"
)

// Fixed returns a Cluster whose map never changes. owner maps a slot to an index into
// groups; if it is nil, or there is only one group, the first group owns every slot.
func Fixed(groups []Group, owner func(slot uint16) int) Cluster {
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
	return &fixed{Map{Ring: r, Groups: len(groups)}, groups}
}

type fixed struct {
	slots  Map
	groups []Group
}

func (f *fixed) Map() *Map             { return &f.slots }
func (f *fixed) Group(index int) Group { return f.groups[index] }

func (f *fixed) AwaitMap(ctx context.Context, _ *Map) error {
	<-ctx.Done()
	return ctx.Err()
}

// Log is the least that Local needs of a group's log.
type Log interface {
	Propose(ctx context.Context, cmds [][]byte) (replies [][]byte, err error)
}

type (
	reader interface {
		Read(context.Context) (int64, error)
	}
	indexReader interface {
		ReadIndex(context.Context) (int64, error)
	}
)

// Local returns a Group that this node always hosts. To serve reads, log must also have
// Read or ReadIndex, each of which substitutes for the other. Its ProposeNotify and Now
// are used if it has them. engine may be nil if View and Now are never called.
func Local(log Log, engine *commands.Engine) Group { return &local{log, engine} }

type local struct {
	Log
	engine *commands.Engine
}

func (l *local) Engine() *commands.Engine { return l.engine }
func (l *local) WantTouched() func()      { return func() {} }

func (l *local) ProposeNotify(ctx context.Context, cmds [][]byte, queued func()) ([][]byte, error) {
	if log, ok := l.Log.(submit.Notifier); ok {
		return log.ProposeNotify(ctx, cmds, queued)
	}
	if queued != nil {
		defer queued()
	}
	return l.Propose(ctx, cmds)
}

func (l *local) Read(ctx context.Context) (int64, error) {
	if log, ok := l.Log.(reader); ok {
		return log.Read(ctx)
	}
	return l.Log.(indexReader).ReadIndex(ctx)
}

func (l *local) ReadIndex(ctx context.Context) (int64, error) {
	if log, ok := l.Log.(indexReader); ok {
		return log.ReadIndex(ctx)
	}
	return l.Read(ctx)
}

func (l *local) Now() int64 {
	if log, ok := l.Log.(interface{ Now() int64 }); ok {
		return log.Now()
	}
	return l.engine.LogTime()
}

func (l *local) View(ctx context.Context, cmds [][]byte) ([]resp.Reply, error) {
	now, err := l.ReadIndex(ctx)
	if err != nil {
		return nil, err
	}
	return l.engine.ViewConfirmed(ctx, now, rand.Uint64(), cmds)
}
