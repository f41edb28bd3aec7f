package node

import (
	"context"
	"encoding/json"

	"coordd/commands/acl"
	"coordd/commands/config"
	"coordd/raftfsm"
	"coordd/server/internal/shards"
)

// registryState is what a node needs of the registry to serve the data groups. While group 0
// has no leader, nodes pass it to each other. Every part is committed and has a version that
// only grows, so the newest wins wherever it comes from.
type registryState struct {
	Users        acl.Decided
	Settings     config.Decided
	PlacedGroups int // 0 without a placement
	MapEpoch     uint64
	Map          string
}

// registryState returns the versions that this node has, and the parts that are newer than in other.
func (n *Node) registryState(other *registryState) (s registryState) {
	n.shared.mu.Lock()
	users, settings := n.shared.users, n.shared.settings
	n.shared.mu.Unlock()
	m := n.shards.Map()
	s.Users.Index, s.Settings.Index, s.MapEpoch = users.Index, settings.Index, m.Epoch
	if n.shards.Placed() {
		s.PlacedGroups = m.Groups
	}
	if other == nil {
		return s
	}
	if users.Index > other.Users.Index {
		s.Users = users
	}
	if settings.Index > other.Settings.Index {
		s.Settings = settings
	}
	if m.Epoch > other.MapEpoch {
		s.Map = shards.EncodeMap(m.Epoch, m.Ring)
	}
	return s
}

func (n *Node) serveRegistryState(_ string, request []byte) ([]byte, error) {
	var other registryState
	if err := json.Unmarshal(request, &other); err != nil {
		return nil, err
	}
	return json.Marshal(n.registryState(&other))
}

// fetchRegistryState adopts the parts that are newer on a peer.
func (n *Node) fetchRegistryState(ctx context.Context, peer string) error {
	own := n.registryState(nil)
	request, err := json.Marshal(own)
	if err != nil {
		return err
	}
	reply, err := n.queryPeer(ctx, peer, registryStateQuery, request)
	if err != nil {
		return err
	}
	var s registryState
	if err := json.Unmarshal(reply, &s); err != nil {
		return err
	}
	if s.Users.Index > own.Users.Index {
		n.applyUsers(s.Users)
	}
	n.applySettings(s.Settings)
	if s.PlacedGroups > own.PlacedGroups {
		n.raft.NotePlacement(s.PlacedGroups)
	}
	return n.shards.SetMap(s.Map)
}

// leaseVoters implements shared.LeaseConfig.Voters.
func (n *Node) leaseVoters(group int) (ids []string) {
	if group == raftfsm.MetaGroup || !n.usesRegistry() {
		return nil
	}
	for _, s := range n.raft.Route(uint32(group)).Servers() {
		if s.Voter {
			ids = append(ids, s.ID)
		}
	}
	return ids
}

// nodeIDs returns the nodes in the configuration of group 0, which has them all.
func (n *Node) nodeIDs() (ids []string) {
	for _, s := range n.raft.Route(raftfsm.MetaGroup).Servers() {
		ids = append(ids, s.ID)
	}
	return ids
}
