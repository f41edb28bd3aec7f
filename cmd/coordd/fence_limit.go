package main

import (
	"context"
	"strconv"
	"time"

	"coordd/commands"
	"coordd/store"
)

// Replicas must evict the same fence records, but flags differ between nodes and
// groups share no order. So apply never reads the setting: each group's share of
// it is written to that group's log.
const (
	fenceLimitSetting = "fence-max-released"
	fenceTrimInterval = 100 * time.Millisecond
)

// prepareShared refuses CONFIG SET of the limit until every node supports it, and
// otherwise passes the new limit to all groups before the client is answered.
func (srv *server) prepareShared(name string) (done func(), refusal string) {
	if name != fenceLimitSetting {
		return func() {}, ""
	}
	if err := srv.requireFeatureVersion(store.FeatureV2); err != nil {
		return nil, err.Error()
	}
	return func() {
		ctx, cancel := srv.within()
		defer cancel()
		for group := firstGroup; group <= srv.groups; group++ {
			_ = srv.proposeFenceLimit(ctx, group) // on failure the group's leader does it
		}
	}, ""
}

// trimFences keeps the groups that this node leads within the limit, until ctx ends.
func (srv *server) trimFences(ctx context.Context) {
	trim := func() {
		for busy := true; busy && ctx.Err() == nil; {
			busy = false
			for group := firstGroup; group <= srv.groups; group++ {
				busy = srv.trimFencesOnce(ctx, group) || busy
			}
		}
	}
	trim()
	every(ctx, fenceTrimInterval, trim)
}

// trimFencesOnce proposes an entry if the group has an outdated limit or a backlog,
// and reports whether it made progress on a backlog.
func (srv *server) trimFencesOnce(ctx context.Context, group int) bool {
	if !srv.node.Group(uint32(group)).Leads() {
		return false
	}
	status, ok := srv.engines[group].FenceStatus()
	outdated := status.Limit != srv.fenceShare(group)
	if !ok || !outdated && !status.Backlog {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, srv.settings.RequestTimeout)
	defer cancel()
	if outdated {
		return srv.proposeFenceLimit(ctx, group) == nil && status.Backlog
	}
	return srv.proposeFenceTrim(ctx, group) == nil
}

func (srv *server) proposeFenceLimit(ctx context.Context, group int) error {
	// A node that lags in the first group would propose a superseded limit.
	if _, err := srv.node.Group(firstGroup).ReadIndex(ctx); err != nil {
		return err
	}
	return srv.proposeFenceTrim(ctx, group, strconv.Itoa(srv.fenceShare(group)))
}

func (srv *server) proposeFenceTrim(ctx context.Context, group int, args ...string) error {
	cmd := commands.EncodeCommand(nil, 0, append([]string{commands.FenceTrimName}, args...))
	_, err := srv.node.Group(uint32(group)).Propose(ctx, [][]byte{cmd})
	return err
}

// fenceShare is a group's part of the limit. The parts add up to the limit.
func (srv *server) fenceShare(group int) int {
	return (int(srv.live.Int(fenceLimitSetting)) + srv.groups - group) / srv.groups
}
