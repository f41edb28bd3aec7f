package feature

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"time"

	"coordd/internal/features"
	"coordd/internal/wait"
	"coordd/raftfsm/internal/cluster"
	"coordd/raftfsm/internal/monitor"
	"coordd/raftfsm/internal/rpc"
	"coordd/raftfsm/peer"
)

// ErrOldPeer means that another node does not allow features.Oldest.
var ErrOldPeer = errors.New("this node cannot run beside it, and has changed no data")

// Upgrade takes a node whose files are below features.Oldest to that version.
//
// Only Raft knows which of the stored entries are committed, so the node starts its groups as usual. But their
// leaders serve nothing before the raise (see package logtime), and that needs every member. Until then the node
// writes only the formats of its files, and stops if it meets an older node. So the old binary can take over again.
type Upgrade struct {
	Groups Groups
	Ask    func(cluster.Member, monitor.Request, time.Duration) (monitor.Report, error) // see monitor.Monitor
	Log    *slog.Logger
	OnWait func() // see raftfsm.Config.OnUpgradeWait

	stored int // the version of the meta group's files at the start; 0 if they had no entry
}

// neededForUpgrade leaves out the nodes with a tombstone, since no leader finishes a removal before the raise.
// With a placement they count, because one may still have the only copy of a group.
func neededForUpgrade(groups Groups) map[string]cluster.Member {
	nodes := groups.Nodes()
	maps.DeleteFunc(nodes, func(id string, _ cluster.Member) bool { return groups.IsRemoved(id) && !groups.Placed() })
	return nodes
}

// CheckPeer returns nil if a node confirms that it allows features.Oldest, and ErrOldPeer if it does not allow it.
// Any other error means that it has not answered.
func (u *Upgrade) CheckPeer(m cluster.Member) error {
	report, err := u.Ask(m, monitor.Request{}, monitor.ProbeTimeout)
	_, refused := errors.AsType[peer.RemoteError](err) // from 0.8.0 on, a node tells any caller its status
	switch {
	case refused, err == nil && report.Supported < features.Oldest:
		return fmt.Errorf("the node at %s runs a release before 0.9.0: %w; to upgrade, either stop all nodes and then start "+
			"them with this binary, or first take them one by one to 0.8.0, if they are older, and then to 0.9.0", m.PeerAddr, ErrOldPeer)
	case err == nil && report.Allowed < features.Oldest:
		return fmt.Errorf("the node at %s has max-feature-version %d: %w; remove that setting from every node, start the old binary again "+
			"if this node is a member, and wait until INFO shows feature_version:%d before you start this binary", m.PeerAddr, report.Allowed, ErrOldPeer, features.Oldest)
	}
	return err
}

// CheckCluster returns an error if the cluster of the node at addr has a version at which this node cannot join. The
// member that holds it there may be another one, and a node that found out as a member would leave a dead voter behind.
func CheckCluster(addr string, version int) error {
	if version >= features.Oldest {
		return nil
	}
	return fmt.Errorf("the cluster of %s is at feature version %d, so this node has not joined it; every member must be up, run 0.9.0 or later "+
		"and have no max-feature-version below %d: wait until INFO shows feature_version:%[3]d before you start this binary", addr, version, features.Oldest)
}

// checkPeers returns ErrOldPeer, or else why each node that has not answered is missing.
func (u *Upgrade) checkPeers(nodes []cluster.Member) (missing map[string]error, err error) {
	type answer struct {
		node cluster.Member
		err  error
	}
	answers := rpc.FanOut(nodes, func(m cluster.Member) answer { return answer{m, u.CheckPeer(m)} })
	missing = map[string]error{}
	for range nodes {
		switch a := <-answers; {
		case errors.Is(a.err, ErrOldPeer):
			return nil, a.err
		case a.err != nil:
			missing[fmt.Sprintf("node %s at %s", a.node.ID, a.node.PeerAddr)] = a.err
		}
	}
	return missing, nil
}

// Begin takes the version and the members in the meta group's files, before Raft starts. It fails with ErrOldPeer.
func (u *Upgrade) Begin(stored int, servers []cluster.Server) error {
	u.stored = stored
	if stored >= features.Oldest {
		return nil
	}
	var members []cluster.Member
	for _, s := range servers {
		members = append(members, cluster.Member{ID: s.ID, PeerAddr: s.PeerAddr})
	}
	_, err := u.checkPeers(members)
	return err
}

// done reports whether the meta group has been raised.
func (u *Upgrade) done() bool {
	return u.stored >= features.Oldest || u.Groups.Local(cluster.MetaGroup).FeatureVersion() >= features.Oldest
}

// Pending reports whether the node has older entries, and has not applied the raise. A new cluster
// is raised before its log time begins, so it has nothing to wait for.
func (u *Upgrade) Pending() bool {
	return !u.done() && (u.stored > 0 || u.Groups.Local(cluster.MetaGroup).LogTime() > 0)
}

// Run watches the members until the raise, or until ctx ends, and logs which are missing. It fails with ErrOldPeer.
func (u *Upgrade) Run(ctx context.Context) error {
	var logged string
	for !u.done() && wait.Sleep(ctx, monitor.SurveyInterval) {
		missing, err := u.checkPeers(slices.Collect(maps.Values(neededForUpgrade(u.Groups))))
		if u.done() || ctx.Err() != nil {
			break
		}
		if err != nil {
			return err
		}
		if reasons := rpc.Reasons(missing); reasons != logged && reasons != "" && u.Pending() {
			logged = reasons
			u.Log.Warn("the upgrade is waiting for every member to run this binary, and no client is served until then; if one is gone "+
				"for good, start the others with the old binary and remove it with CLUSTER FORGET", "missing", reasons)
			if u.OnWait != nil {
				u.OnWait()
			}
		}
	}
	return nil
}
