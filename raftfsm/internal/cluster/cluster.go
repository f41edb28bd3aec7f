// Package cluster has the types, errors and intervals that the components of raftfsm share.
package cluster

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"coordd/internal/wait"
	"coordd/raftfsm/internal/storage"
)

// MetaGroup is the ID of the group that holds the registry. Data groups are numbered from 1.
const MetaGroup = 0

// Intervals and timeouts.
const (
	RetryDelay         = 10 * time.Millisecond // before a request that found no leader is repeated
	PollInterval       = 50 * time.Millisecond // between checks of raft's state
	MembershipInterval = wait.Tick             // between checks of the membership
	ChangeTimeout      = 5 * time.Second       // for one configuration change
)

// ChangeLimit returns ChangeTimeout, or the time left in ctx if that is less.
func ChangeLimit(ctx context.Context) time.Duration {
	if end, ok := ctx.Deadline(); ok {
		return min(ChangeTimeout, max(time.Until(end), time.Millisecond))
	}
	return ChangeTimeout
}

// Errors of requests. Package raftfsm documents the first two.
var (
	ErrUnavailable    = errors.New("no leader could be reached; nothing was changed")
	ErrUnknownOutcome = errors.New("the outcome is not known")
	ErrNotLeader      = errors.New("not the leader of this group")
	ErrNoReplica      = errors.New("the node does not host this group")
	ErrStarting       = errors.New("this node is still starting")
	ErrStopping       = errors.New("the node is shutting down")
)

// Member is a node and its addresses.
type Member = storage.Member

// Server is a node in a group's Raft configuration.
type Server struct {
	ID       string
	PeerAddr string
	Voter    bool
}

// Unreachable prefixes the address of a server whose old address another node is taking over.
const Unreachable = "left:"

// Servers converts the servers of a configuration.
func Servers(servers []raft.Server) (list []Server) {
	for _, s := range servers {
		list = append(list, Server{string(s.ID), string(s.Address), s.Suffrage == raft.Voter})
	}
	return list
}

// Configuration returns a configuration of voters.
func Configuration(voters ...Member) (c raft.Configuration) {
	for _, m := range voters {
		c.Servers = append(c.Servers, raft.Server{ID: raft.ServerID(m.ID), Address: raft.ServerAddress(m.PeerAddr)})
	}
	return c
}

// HasServer reports whether a node is among servers.
func HasServer(servers []Server, id string) bool {
	return slices.ContainsFunc(servers, func(s Server) bool { return s.ID == id })
}

// HasVoter reports whether a node is a voter among servers.
func HasVoter(servers []Server, id string) bool {
	return slices.ContainsFunc(servers, func(s Server) bool { return s.ID == id && s.Voter })
}

// Voters returns the voters, ordered by ID. Their client addresses are empty.
func Voters(servers []Server) (voters []Member) {
	for _, s := range servers {
		if s.Voter {
			voters = append(voters, Member{ID: s.ID, PeerAddr: s.PeerAddr})
		}
	}
	return Sorted(voters)
}

// Sorted orders members by ID, in place.
func Sorted(members []Member) []Member {
	slices.SortFunc(members, func(a, b Member) int { return cmp.Compare(a.ID, b.ID) })
	return members
}

// Index returns the position of a node in members, or -1.
func Index(members []Member, id string) int {
	return slices.IndexFunc(members, func(m Member) bool { return m.ID == id })
}

// Without returns a copy of members without a node.
func Without(members []Member, id string) []Member {
	return slices.DeleteFunc(slices.Clone(members), func(m Member) bool { return m.ID == id })
}

// Addresses returns the peer addresses of servers other than self, followed by a join list.
func Addresses(servers []Server, self string, join []string) (addrs []string) {
	for _, s := range servers {
		if s.PeerAddr != self && !slices.Contains(join, s.PeerAddr) {
			addrs = append(addrs, s.PeerAddr)
		}
	}
	return append(addrs, join...)
}

// Idle reports whether a data group is unused. It may be nil.
type Idle func(group uint32) bool

// Has reports whether a group is idle.
func (idle Idle) Has(group uint32) bool { return idle != nil && group != MetaGroup && idle(group) }
