package shared

import (
	"context"
	"errors"
	"slices"
	"syscall"
	"time"

	"coordd/internal/defaultuser"
	"coordd/internal/wait"
	"coordd/raftfsm"
	"coordd/server/internal/shards"
)

// PendingDefaultQuery asks a node for a default user that the cluster has yet to remember.
const PendingDefaultQuery = "pending-default-user"

const (
	// bootstrapWait is how long the nodes of a new cluster wait for each other's answers. All were up a moment ago.
	bootstrapWait  = 3 * time.Second
	bootstrapRetry = 10 * time.Millisecond
	// restartWait applies to any other start, which a silent peer must not hold up.
	restartWait = 100 * time.Millisecond
)

// DefaultUser acts on what package defaultuser decides: it passes a node's password to the nodes
// that have none, and reports the result.
type DefaultUser struct {
	state   *State
	changed wait.Signal // the users have changed
}

// AskPeers keeps a node without a password from being open while the others are about to share theirs.
// bootstrapped says that it has just created the cluster with them.
func (d *DefaultUser) AskPeers(ctx context.Context, bootstrapped bool) {
	users := d.state.Users
	if users.DefaultUser(false).Source != defaultuser.None {
		return
	}
	limit := restartWait
	if bootstrapped {
		limit = bootstrapWait
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for {
		results := d.state.raft.QueryPeers(ctx, PendingDefaultQuery, nil, nil)
		for _, r := range results {
			if r.Err == nil && len(r.Reply) > 0 {
				users.SetPendingDefault(string(r.Reply))
				return
			}
		}
		if !bootstrapped || !slices.ContainsFunc(results, mayAnswerSoon) || !wait.Sleep(ctx, bootstrapRetry) {
			return
		}
	}
}

// mayAnswerSoon is true of a node that has not heard of the bootstrap yet.
func mayAnswerSoon(r raftfsm.QueryResult) bool {
	return r.Err != nil && !errors.Is(r.Err, syscall.ECONNREFUSED)
}

// ServePending answers PendingDefaultQuery. The caller's registry may lag, so it also gets a default
// user that the cluster has already.
func (d *DefaultUser) ServePending(string, []byte) ([]byte, error) {
	user := d.state.Users.DefaultUser(false)
	if user.Rules == defaultuser.OpenRules || user.Source == defaultuser.Pending {
		return nil, nil
	}
	return []byte(user.Rules), nil
}

// ForgetIfAlone lets a cluster of one node drop its password with the setting.
func (d *DefaultUser) ForgetIfAlone() {
	s := d.state
	alone := slices.Equal(s.nodeIDs(), []string{s.raft.ID()})
	wanted := s.Users.DefaultUser(alone)
	if !wanted.Forget {
		return
	}
	s.Users.ForgetDefault()
	actual := s.Users.DefaultUser(alone)
	if !actual.Forget {
		d.warn(wanted.Warnings, actual.Warnings) // Report logs the rest
	}
}

// Remember has the cluster keep this node's default user. It does so once for each start, so that
// nodes with different passwords do not take turns.
func (d *DefaultUser) Remember(ctx context.Context) {
	s := d.state
	if s.Lease.Await(ctx, shards.Registry) != nil {
		return
	}
	for s.Users.DefaultUser(false).Remember {
		if s.Users.RememberDefault() || !wait.Sleep(ctx, migrateInterval) {
			return
		}
	}
}

// Report logs the warnings once the users are confirmed, and new ones after each change, until ctx ends.
func (d *DefaultUser) Report(ctx context.Context) {
	if d.state.Lease.Await(ctx, shards.Registry) != nil {
		return
	}
	var logged []string
	for {
		current := d.state.Users.DefaultUser(false).Warnings
		d.warn(current, logged)
		logged = current
		select {
		case <-ctx.Done():
			return
		case <-d.changed:
		}
	}
}

func (d *DefaultUser) warn(warnings, except []string) {
	for _, text := range warnings {
		if !slices.Contains(except, text) {
			d.state.cfg.Log.Warn(text, "password_required", !d.state.Users.Open())
		}
	}
}

// Result returns the default user, and whether the node has confirmed its users since it started.
func (d *DefaultUser) Result() (_ defaultuser.Result, known bool) {
	return d.state.Users.DefaultUser(false), d.state.HasConfirmedUsers()
}
