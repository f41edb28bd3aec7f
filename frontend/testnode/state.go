package testnode

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"coordd/commands/core"
	"coordd/internal/features"
)

// State implements the Replication, Quorum, Topology, Ports, Access and Memory of package session with values
// that a test sets. The zero value is a healthy node with one user and no limits.
type State struct {
	Version      int                      // 0 for the oldest feature version
	VersionError error                    // for RequireFeatureVersion, which appends the version
	Elsewhere    func(slot uint16) string // for Redirect

	Password      string
	ProtectedMode bool
	Denials       []string // as "multi user reason object"
	OnConfirm     func() error

	RequestBudget int
	OutOfMemory   bool
	Short         core.Shortage
	OnRefresh     func()
}

// HasLeader implements session.Replication.
func (s *State) HasLeader(int) bool { return true }

// FeatureVersion returns the version at which the node serves.
func (s *State) FeatureVersion() int { return cmp.Or(s.Version, features.Oldest) }

// CommittedFeatureVersion implements session.Replication.
func (s *State) CommittedFeatureVersion() int { return s.FeatureVersion() }

// RequireFeatureVersion implements session.Replication.
func (s *State) RequireFeatureVersion(version int) error {
	if s.VersionError == nil {
		return nil
	}
	return fmt.Errorf("%w %d", s.VersionError, version)
}

// Looping implements session.Replication.
func (s *State) Looping(ctx context.Context) context.Context { return ctx }

// Readers implements session.Replication.
func (s *State) Readers(ctx context.Context, _ int) context.Context { return ctx }

// MaxLag implements session.Replication.
func (s *State) MaxLag(ctx context.Context, _ time.Duration) context.Context { return ctx }

// Redirect implements session.Topology.
func (s *State) Redirect(slot uint16, _ bool) string { return s.Elsewhere(slot) }

// IsSentinelPort implements session.Ports.
func (s *State) IsSentinelPort(string) bool { return false }

// LostQuorum implements session.Quorum.
func (s *State) LostQuorum() string { return "" }

// ScopeFor implements session.Topology.
func (s *State) ScopeFor(string, bool) core.Scope { return nil }

// Open implements session.Access.
func (s *State) Open() bool { return s.Password == "" }

// Enter implements session.Access.
func (s *State) Enter(*core.Client) {}

// Origin implements session.Access.
func (s *State) Origin() string { return "start" }

// Protected implements session.Access.
func (s *State) Protected() bool { return s.ProtectedMode }

// Denied implements session.Access.
func (s *State) Denied(_ *core.Client, multi bool, user string, why core.Denial) {
	s.Denials = append(s.Denials, fmt.Sprint(multi, " ", user, " ", why.Reason, " ", why.Object))
}

// Confirm implements session.Access.
func (s *State) Confirm(context.Context, int) error {
	if s.OnConfirm == nil {
		return nil
	}
	return s.OnConfirm()
}

// Budget implements session.Memory.
func (s *State) Budget() int { return cmp.Or(s.RequestBudget, core.MaxBudget) }

// Full implements session.Memory.
func (s *State) Full(int) bool { return s.OutOfMemory }

// Shortage implements session.Memory.
func (s *State) Shortage(int) core.Shortage { return s.Short }

// Refresh implements session.Memory.
func (s *State) Refresh() {
	if s.OnRefresh != nil {
		s.OnRefresh()
	}
}
