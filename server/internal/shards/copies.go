package shards

import (
	"context"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"coordd/commands/core"
	"coordd/internal/varint"
	"coordd/internal/wait"
	"coordd/raftfsm"
	"coordd/resp"
	"coordd/ring"
)

// Copies answers WAIT. It asks the leaders, which know what each follower has acknowledged.
type Copies struct{ Raft *Raft }

// Replicas returns how many copies of a client's writes exist besides one, in the group that has the fewest.
// It waits until there are so many, or until every voter that is up has one. A timeout of 0 is none.
func (c Copies) Replicas(client *core.Client, wanted int64, timeout time.Duration) (replicas int64, refusal resp.Reply) {
	ctx, cancel := c.Raft.RequestContext()
	defer cancel()
	if longest := c.Raft.RequestTimeout / 2; timeout == 0 || timeout > longest { // the rest is for reaching the leaders
		timeout = longest
	}
	request := varint.AppendUints(nil, uint64(max(wanted, 0)), uint64(timeout))
	slots := c.Raft.Map()
	var ids []int
	for id := First; id <= slots.Groups; id++ {
		if client.Written().MayInclude(Index(id), slots.Epoch) {
			ids = append(ids, id)
		}
	}
	counts := make([]int64, len(ids))
	var calls errgroup.Group
	for i, id := range ids {
		calls.Go(func() (err error) {
			counts[i], err = c.askLeader(ctx, id, request)
			return err
		})
	}
	if calls.Wait() != nil {
		return 0, c.Raft.NoLeader()
	}
	return slices.Min(counts), resp.Reply{}
}

func (c Copies) askLeader(ctx context.Context, id int, request []byte) (replicas int64, err error) {
	reply, err := c.Raft.Route(id).Call(ctx, replicasCall, request)
	if err != nil {
		return 0, err
	}
	return int64((&varint.Reader{Rest: reply}).Uint()), nil
}

// serveReplicas counts the followers that have all writes which were acknowledged before the call.
func (c *Cluster) serveReplicas(ctx context.Context, log *raftfsm.Group, _ string, body []byte) ([]byte, error) {
	in := varint.Reader{Rest: body}
	wanted, timeout := in.Uint(), time.Duration(in.Uint())
	if in.Err != nil {
		return nil, in.Err
	}
	deadline := time.Now().Add(timeout)
	if _, err := log.CatchUp(ctx); err != nil {
		return nil, err
	}
	index := log.KnownIndex(c.self)
	for pause := 200 * time.Microsecond; ; pause = min(2*pause, 20*time.Millisecond) {
		have, up := c.countFollowers(log, index)
		if !log.Leads() {
			return nil, raftfsm.ErrUnavailable
		}
		if have >= min(wanted, up) || !time.Now().Before(deadline) {
			return varint.AppendUints(nil, have), nil
		}
		if !wait.Sleep(ctx, min(pause, time.Until(deadline))) {
			return nil, raftfsm.ErrUnavailable
		}
	}
}

// countFollowers counts the other voters that are up, and those of them that have an entry.
func (c *Cluster) countFollowers(log *raftfsm.Group, index uint64) (have, up uint64) {
	for _, f := range log.Followers() {
		if !f.Voter || c.raft.Load().Silent(f.ID) > ring.DownAfter {
			continue
		}
		up++
		if f.Match >= index {
			have++
		}
	}
	return have, up
}
