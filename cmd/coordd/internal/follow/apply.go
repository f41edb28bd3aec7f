package follow

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"coordd/resp"
)

// flush replays the queued operations, in one transaction per Raft group.
func (f *follower) flush(ctx context.Context) error {
	ops := f.queue
	f.queue = nil
	var keys []key
	for _, o := range ops {
		keys = append(keys, o.keys...)
	}
	foreign, err := f.foreignKeys(ctx, keys)
	if err != nil {
		return err
	}
	byGroup := map[int][]op{}
	for _, o := range ops {
		if !o.mayBeExpiry() {
			f.countWrite(o)
		}
		group := f.layout.group(o.keys[0].name)
		if o.recopy || slices.ContainsFunc(o.keys, func(k key) bool {
			return f.isStale(k) || f.skipped[k] || foreign[k] || !k.inRange() || f.layout.group(k.name) != group
		}) {
			f.markStale(o.keys...)
		} else {
			byGroup[group] = append(byGroup[group], o)
		}
	}
	for group, ops := range byGroup {
		if err := f.replay(ctx, group, ops); err != nil {
			return err
		}
	}
	return nil
}

func (f *follower) replay(ctx context.Context, group int, ops []op) error {
	var req request
	results, exists := make([]int, len(ops)), map[key]int{}
	for i, o := range ops {
		results[i] = req.add(o.keys[0].db, o.args...)
		for _, k := range o.keys {
			exists[k] = 0
		}
	}
	for k := range exists {
		if !f.owns(k) {
			f.own(k, expiry{})
		}
		exists[k] = req.add(k.db, "EXISTS", k.name)
	}
	clock := req.add(req.db, "TIME")
	replies, err := f.transact(ctx, group, &req)
	if refusal, refused := errors.AsType[replyError](err); refused || errors.Is(err, errUncertain) {
		if refused {
			f.noticeRefusal(refusal)
		}
		for _, o := range ops {
			f.markStale(o.keys...)
		}
		return nil
	}
	if err != nil {
		return err
	}
	now := unixMillis(replies[clock])
	for i, o := range ops {
		f.checkResult(o, replies[results[i]], now)
	}
	for k, i := range exists {
		// A key that expired here is remembered, as the source may have extended it.
		if replies[i].Kind == resp.IntKind && replies[i].Int == 0 && !f.owned[k].due(now) {
			f.disown(k)
		}
	}
	return nil
}

// checkResult marks the keys of a replayed command stale unless it must have had the
// same effect as at the source.
func (f *follower) checkResult(o op, reply resp.Reply, now int64) {
	if o.mayBeExpiry() && reply.Int > 0 && !f.owned[o.keys[0]].due(now) {
		f.countWrite(o)
	}
	switch {
	case slices.ContainsFunc(o.keys, f.isStale), f.mayHaveExpired(o, now):
		f.markStale(o.keys...)
	case reply.IsError():
		f.noticeRefusal(replyError{o.args[0], reply.Str})
		f.markStale(o.keys...)
	default:
		f.track(o)
	}
}

func (f *follower) countWrite(o op) { f.writes, f.lastWrite = f.writes+1, o }

func (f *follower) noticeRefusal(e replyError) {
	f.noticeOnce(e.command, fmt.Sprintf("coordd refused %s (%s): copying its keys from the source instead", e.command, e.text))
}
