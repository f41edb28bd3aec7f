package shared

import (
	"context"
	"encoding/json"
	"slices"

	"coordd/frontend/acl"
	"coordd/frontend/config"
	"coordd/raftfsm"
	"coordd/server/internal/shards"
)

// Peer queries.
const (
	SyncQuery  = "sync-settings"
	StateQuery = "registry-state"
)

// usesRegistry reports whether this node knows that the first group no longer decides.
func (s *State) usesRegistry() bool {
	return s.sealed.Err() != nil || s.raft.Local(shards.First) == nil
}

// Sync waits until this node has applied all committed changes of users and settings.
func (s *State) Sync(ctx context.Context) error {
	if g := s.raft.Local(shards.First); g != nil && !s.usesRegistry() {
		read, cancel := context.WithCancel(ctx)
		defer cancel()
		defer context.AfterFunc(s.sealed, cancel)()
		if _, err := g.ReadIndex(read); !s.usesRegistry() {
			return err
		}
	}
	return s.raft.ReadIndex(ctx, shards.Registry)
}

// Confirm waits until the users are recent enough to authorize a command in a group. It
// only blocks after a pause or partition.
func (s *State) Confirm(ctx context.Context, group int) error {
	if s.Lease.Await(ctx, group) != nil {
		return raftfsm.ErrUnavailable
	}
	return nil
}

// HasConfirmedUsers reports whether the node has held the lease, for any group, since it started.
func (s *State) HasConfirmedUsers() bool {
	return s.Lease.EverHeld(shards.Registry) || slices.ContainsFunc(shards.Active(s.raft.Map()), s.Lease.EverHeld)
}

// ConfirmRead is Confirm for a read. Once the node has held the lease, stale reads do without it, and
// before the migration the read index of the first group covers the users.
func (s *State) ConfirmRead(ctx context.Context, group int) error {
	stale := s.cfg.Settings.Reads == "stale" && s.raft.Local(group) != nil
	exempt := stale || !s.usesRegistry()
	if exempt && s.Lease.EverHeld(group) {
		return nil
	}
	return s.Confirm(ctx, group)
}

// syncPeers makes the other nodes apply a change, and waits for them until their leases expire. A node whose
// connection fails may be running behind a firewall; awaitUnreachable waits for its lease too.
func (s *State) syncPeers(awaitUnreachable bool) {
	ctx, cancel := context.WithTimeout(s.cfg.Running, MaxStaleness)
	defer cancel()
	results := s.raft.QueryPeers(ctx, SyncQuery, nil, nil) // a node that seems down may just have returned
	s.cfg.AwaitDenied(ctx)
	if awaitUnreachable && slices.ContainsFunc(results, s.mayHoldOldLease) {
		<-ctx.Done()
	}
}

func (s *State) mayHoldOldLease(r raftfsm.QueryResult) bool {
	return r.Err != nil && !s.raft.IsDown(r.Node.ID)
}

// ServeSync answers SyncQuery.
func (s *State) ServeSync(string, []byte) ([]byte, error) {
	if s.cfg.Started() { // else it holds no lease
		ctx, cancel := context.WithTimeout(s.cfg.Running, MaxStaleness)
		defer cancel()
		_ = s.Sync(ctx) // if this fails, the last renewal by the registry has expired
		s.cfg.AwaitDenied(ctx)
	}
	return nil, nil
}

// registryState is what a node needs of the registry to serve the data groups. While group 0
// has no leader, nodes pass it to each other. Every part is committed and has a version that
// only grows, so the newest wins wherever it comes from.
type registryState struct {
	Users        acl.Decided
	Settings     config.Decided
	PlacedGroups int // 0 without a placement
	MapEpoch     uint64
	Map          string

	FeatureVersion int
}

// stateFor returns the versions that this node has, and the parts that are newer than in other.
func (s *State) stateFor(other *registryState) (own registryState) {
	c, m := s.snapshot(), s.raft.Map()
	own.Users.Index, own.Settings.Index, own.MapEpoch = c.Users.Index, c.Settings.Index, m.Epoch
	own.FeatureVersion = s.raft.CommittedFeatureVersion()
	if s.raft.Placed() {
		own.PlacedGroups = m.Groups
	}
	if other == nil {
		return own
	}
	if c.Users.Index > other.Users.Index {
		own.Users = c.Users
	}
	if c.Settings.Index > other.Settings.Index {
		own.Settings = c.Settings
	}
	if m.Epoch > other.MapEpoch {
		own.Map = shards.EncodeMap(m.Epoch, m.Ring)
	}
	return own
}

// ServeState answers StateQuery.
func (s *State) ServeState(_ string, request []byte) ([]byte, error) {
	var other registryState
	if err := json.Unmarshal(request, &other); err != nil {
		return nil, err
	}
	return json.Marshal(s.stateFor(&other))
}

// fetch adopts the parts that are newer on a peer.
func (s *State) fetch(ctx context.Context, peer string) error {
	own, other := s.stateFor(nil), registryState{}
	body, err := json.Marshal(own)
	if err == nil {
		body, err = s.raft.QueryPeer(ctx, peer, StateQuery, body)
	}
	if err == nil {
		err = json.Unmarshal(body, &other)
	}
	if err != nil {
		return err
	}
	if other.Users.Index > own.Users.Index {
		s.applyUsers(other.Users)
	}
	s.applySettings(other.Settings)
	s.raft.NoteFeatureVersion(other.FeatureVersion)
	if other.PlacedGroups > own.PlacedGroups {
		s.raft.NotePlacement(other.PlacedGroups)
	}
	return s.raft.SetMap(other.Map)
}

func (s *State) leaseVoters(group int) []string {
	if group == shards.Registry || !s.usesRegistry() {
		return nil
	}
	return s.raft.Info(group).Voters
}

func (s *State) nodeIDs() (ids []string) {
	for _, server := range s.raft.Servers(shards.Registry) {
		ids = append(ids, server.ID)
	}
	return ids
}
