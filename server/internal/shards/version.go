package shards

import (
	"sync/atomic"

	"coordd/commands"
	"coordd/frontend/crossgroup"
	"coordd/store"
)

// Version3 finds out whether the cluster has feature version 3. A restarted node is at version 1
// until it has replayed the registry, which may have no leader. Any group can tell, because none is
// raised before every node supports the version.
type Version3 struct {
	Raft *Raft

	answered, seen atomic.Bool
}

// Known reports whether the cluster is known to have it.
func (v *Version3) Known() bool {
	return v.Raft.RegistryFeatureVersion() >= store.FeatureV3 || v.seen.Load()
}

// Confirm returns once some group has answered since this node started.
func (v *Version3) Confirm() (err error) {
	if v.answered.Load() {
		return nil
	}
	ctx, cancel := v.Raft.RequestContext()
	defer cancel()
	groups := v.Raft.Map().Groups
	answers := make(chan error, groups+1)
	go func() { answers <- v.Raft.ReadIndex(ctx, Registry) }()
	for id := First; id <= groups; id++ {
		go func() {
			replies, err := v.Raft.Shard(id).View(ctx, [][]byte{commands.EncodeCommand(nil, 0, []string{crossgroup.ReadyName})})
			if err == nil && replies[0].Int == 1 { // an older binary replies with an error
				v.seen.Store(true)
			}
			answers <- err
		}()
	}
	for range cap(answers) {
		if err = <-answers; err == nil {
			v.answered.Store(true)
			break
		}
	}
	return err
}
