// Package keyspace reads keys for commands that run outside a session's routing, such as INFO and
// CLUSTER COUNTKEYSINSLOT. It uses the local replica of a group, or else the group's leader.
package keyspace

import (
	"context"
	"encoding/json"
	"math"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/raftfsm"
	"coordd/resp"
	"coordd/server/internal/shards"
	"coordd/server/internal/topology"
	"coordd/store"
)

const (
	keyCountsCall = "key-counts"
	slotKeysCall  = "slot-keys"
)

// Reader reads from any group.
type Reader struct {
	Raft     *shards.Raft
	Topology *topology.View
	Table    func() *commands.Table
	Running  context.Context // ends when the node stops
	// ConfirmUsers is shards.Config.AfterRead, for the reads that go to a replica directly.
	ConfirmUsers func(ctx context.Context, group int) error
}

// Calls returns the handlers for raftfsm.Config.GroupCalls.
func (k *Reader) Calls() map[string]raftfsm.GroupCall {
	return map[string]raftfsm.GroupCall{keyCountsCall: serveJSON(k.Raft, countKeys), slotKeysCall: serveJSON(k.Raft, readSlotForPeer)}
}

// replicaQuery computes an answer from a replica.
type replicaQuery[Q, A any] func(context.Context, shards.Replica, Q) (A, error)

// askReplica runs query on the local replica of a group, or else as the named call on its leader.
func askReplica[Q, A any](ctx context.Context, raft *shards.Raft, group int, call string, query replicaQuery[Q, A], q Q) (answer A, err error) {
	if r, ok := raft.Replica(group); ok {
		if answer, err = query(ctx, r, q); err == nil || ctx.Err() != nil { // otherwise the replica has closed
			return answer, err
		}
	}
	body, err := json.Marshal(q)
	if err == nil {
		body, err = raft.Route(group).Call(ctx, call, body)
	}
	if err == nil {
		err = json.Unmarshal(body, &answer)
	}
	return answer, err
}

// serveJSON is the leader's side of askReplica.
func serveJSON[Q, A any](raft *shards.Raft, query replicaQuery[Q, A]) raftfsm.GroupCall {
	return func(ctx context.Context, g *raftfsm.Group, _ string, body []byte) ([]byte, error) {
		r, ok := raft.Replica(int(g.ID))
		if !ok {
			return nil, raftfsm.ErrUnavailable
		}
		var q Q
		if err := json.Unmarshal(body, &q); err != nil {
			return nil, err
		}
		answer, err := query(ctx, r, q)
		if err != nil {
			return nil, err
		}
		return json.Marshal(answer)
	}
}

type slotQuery struct {
	DB    int
	Slot  uint16
	Limit int
	Names bool // otherwise the keys are only counted
}

type slotAnswer struct {
	Served bool
	Count  int
	Names  [][]byte // JSON strings are not binary-safe
}

// readSlotForPeer is linearizable even if this node has stale reads, since the caller may not.
func readSlotForPeer(ctx context.Context, r shards.Replica, q slotQuery) (slotAnswer, error) {
	if _, err := r.Raft.ReadIndex(ctx); err != nil {
		return slotAnswer{}, err
	}
	return readSlot(ctx, r, q)
}

func readSlot(ctx context.Context, r shards.Replica, q slotQuery) (a slotAnswer, err error) {
	now, err := r.Raft.Read(ctx)
	if err != nil {
		return a, err
	}
	scan := &core.Spec{Flags: core.Read | core.Internal, Data: func(tx *store.Tx, _ []string) resp.Reply {
		served, restricted := tx.Slots().Served()
		if a = (slotAnswer{Served: !restricted || served.Has(q.Slot)}); !a.Served { // it runs again if a key is due
			return resp.OK
		}
		tx.ScanSlots(q.Slot, q.Slot, 0, q.Limit, func(key string, _ store.Type) {
			if a.Count++; q.Names {
				a.Names = append(a.Names, []byte(key))
			}
		})
		return resp.OK
	}}
	views := r.Engine.Views(now, q.DB)
	defer views.Unlock()
	views.Confirmed(ctx)
	views.Run(0, scan, []string{slotKeysCall})
	return a, views.Err()
}

// querySlot reads a slot with the usual consistency, following it if it moves.
func (k *Reader) querySlot(q slotQuery) (slotAnswer, error) {
	ctx, cancel := k.Raft.RequestContext()
	defer cancel()
	for {
		m := k.Raft.Map()
		group := m.Ring.Owner(q.Slot)
		if err := k.ConfirmUsers(ctx, group); err != nil {
			return slotAnswer{}, err
		}
		a, err := askReplica(ctx, k.Raft, group, slotKeysCall, readSlot, q)
		if err != nil || a.Served {
			return a, err
		}
		if err := k.Raft.AwaitMap(ctx, m); err != nil {
			return a, err
		}
	}
}

// ScanSlot calls f for up to limit keys of a slot.
func (k *Reader) ScanSlot(db int, slot uint16, limit int, f func(key string)) error {
	a, err := k.querySlot(slotQuery{DB: db, Slot: slot, Limit: limit, Names: true})
	for _, name := range a.Names {
		f(string(name))
	}
	return err
}

// CountSlot counts the keys of a slot.
func (k *Reader) CountSlot(db int, slot uint16) (int, error) {
	a, err := k.querySlot(slotQuery{DB: db, Slot: slot, Limit: math.MaxInt})
	return a.Count, err
}

// LocalKeys counts the keys of a database in this node's replicas, and those with a deadline.
func (k *Reader) LocalKeys(db int) (keys, expires int) {
	for r := range k.Raft.Hosted() {
		all, expiring := r.Engine.Keys(db)
		keys, expires = keys+all, expires+expiring
	}
	return keys, expires
}
