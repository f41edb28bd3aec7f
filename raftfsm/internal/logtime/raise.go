package logtime

import (
	"coordd/internal/features"
	"coordd/internal/wait"
	"coordd/raftfsm/internal/cluster"
	"coordd/raftfsm/internal/entry"
	"coordd/raftfsm/internal/monitor"
)

// reachOldestVersion returns once a group that is new, or was written by an old release, is at a version that
// this node serves. Log time stands still meanwhile, so the wait counts as an outage and costs no lock its holder.
func (k *Keeper) reachOldestVersion() error {
	r := k.replica
	if r.FeatureVersion() >= features.Oldest {
		return nil
	}
	s := k.cfg.Surveys.Survey(monitor.SurveyInterval, nil)
	for {
		to := k.cfg.NextVersion(r.ID, s)
		if r.ID == cluster.MetaGroup && r.LogTime() == 0 { // a new cluster has nothing to roll back to
			to = max(to, features.Oldest)
		}
		if to >= features.Oldest {
			return k.raise(to, r.LogTime())
		}
		if !wait.Sleep(r.Context, cluster.PollInterval) || !r.IsLeader() {
			return cluster.ErrNotLeader
		}
		if latest := k.cfg.Surveys.Latest(); latest != nil {
			s = *latest
		}
	}
}

// raise commits a feature version at a log time, unless the group has reached it.
func (k *Keeper) raise(to int, now int64) error {
	r, from := k.replica, k.replica.FeatureVersion()
	if to <= from {
		return nil
	}
	if err := r.Commit(entry.Feature, now, int64(to)); err != nil {
		return err
	}
	if now != 0 && r.ID == cluster.MetaGroup+1 { // all groups are raised together, so one speaks for them
		r.Env.Log.Info("feature version raised; older binaries can no longer be used", "from", from, "to", to)
	}
	return nil
}
