// Package shared keeps the users and settings that all nodes of a cluster have in common.
//
// The node that receives ACL SETUSER evaluates it and proposes the result as a compare-and-swap,
// so releases with different command tables cannot diverge. In a new cluster, and in the oldest data, the first data
// group stores the result, and later the registry. The migration has two idempotent steps that
// any node can repeat: a log entry seals group 1's copy, and one registry change stores it.
// Versions continue from group 1's log indexes, so a node keeps the newest from either log.
//
// The registry shares no order with the data groups, so a node holds a Lease on its users. A
// change is acknowledged once every reachable node has applied it, or their leases have expired.
//
// A restarted node cannot replay its log until a leader supplies the commit index, but must
// enforce passwords from the start. So it caches the users and settings in its data directory.
// The cache may be out of date, so the node serves no data until it first holds the lease.
package shared

import (
	"context"
	"log/slog"
	"path/filepath"
	"sync"

	"coordd/commands"
	"coordd/commands/state/decided"
	"coordd/frontend/acl"
	"coordd/frontend/config"
	"coordd/internal/textfile"
	"coordd/internal/wait"
	"coordd/server/internal/settings"
	"coordd/server/internal/shards"
)

// Config connects a State to its node.
type Config struct {
	Raft     *shards.Raft
	Settings *settings.Settings
	Live     *config.Settings
	// ACL has the callbacks for connections and the command table. New fills in the rest.
	ACL acl.Config
	// AwaitDenied waits until the blocked clients that have lost a permission are released.
	AwaitDenied func(context.Context)
	Running     context.Context // ends when the node stops
	Started     func() bool     // whether the node has started
	Log         *slog.Logger
}

// State is what a node knows of the cluster's users and settings.
type State struct {
	Users       *acl.Users
	DefaultUser *DefaultUser
	Lease       *Lease
	Edits       *Edits

	cfg      Config
	raft     *shards.Raft
	tables   Tables
	sealed   context.Context // ends when either log shows that the first group is sealed
	noteSeal context.CancelFunc
	unsaved  wait.Signal // the settings have changed

	logins, deliveries briefWait

	saving sync.Mutex // guards saved and the settings file
	saved  uint64     // the version in that file

	mu      sync.Mutex // guards current, and orders changes from the two logs and from peers
	current Copy
}

// New returns a State without users. Call Load once the command table exists.
func New(cfg Config) (s *State, err error) {
	s = &State{cfg: cfg, raft: cfg.Raft, tables: NewTables(), unsaved: wait.NewSignal()}
	s.sealed, s.noteSeal = context.WithCancel(context.Background())
	s.Lease = NewLease(LeaseConfig{
		Self: func() string { return s.raft.ID() }, Timeout: max(cfg.Settings.RequestTimeout, MaxStaleness),
		Sync: s.Sync, Exchange: s.fetch, Voters: s.leaseVoters, Nodes: s.nodeIDs,
	})
	s.logins.lease, s.deliveries.lease = s.Lease, s.Lease
	s.DefaultUser = &DefaultUser{state: s, changed: wait.NewSignal()}
	s.Edits = &Edits{state: s, applied: make(chan struct{})}
	s.Users, err = acl.New(s.aclConfig())
	return s, err
}

// Load applies the configured users, and then the cached users and settings.
func (s *State) Load() (err error) {
	if s.cfg.Settings.Durable() {
		if s.current, err = ReadCache(s.cfg.Settings.Dir); err != nil {
			return err
		}
	}
	s.saved = s.current.Settings.Index
	s.cfg.Live.SetShared(s.current.Settings)
	if err := s.Users.Start(); err != nil {
		return err
	}
	if err := s.Users.Declare(s.cfg.Settings.Users); err != nil {
		return settings.Invalidf("%w", err)
	}
	s.Users.Adopt(s.current.Users)
	return s.Edits.load()
}

// Run applies the edits, renews the lease, and migrates to the registry when it can, until ctx ends.
func (s *State) Run(ctx context.Context) {
	var renewals sync.WaitGroup
	defer renewals.Wait()
	s.Edits.apply(ctx)
	renewals.Go(func() { s.Lease.Run(ctx) })
	for running := true; running && !s.tables.Exist(); running = wait.Sleep(ctx, migrateInterval) {
		if s.raft.Leads(shards.First) {
			attempt, cancel := context.WithTimeout(ctx, s.raft.RequestTimeout)
			_ = s.Migrate(attempt) // repeated in the next round
			cancel()
		}
	}
}

// OnMeta takes a changed registry value, during the registry's apply.
func (s *State) OnMeta(name, value string) {
	if c, complete := s.tables.Settings.Observe(name, value); complete {
		s.applySettings(config.Decided{Index: c.Version, Values: c.Values})
	}
	if c, complete := s.tables.Users.Observe(name, value); complete {
		s.applyUsers(acl.Decided{Index: c.Version, Users: c.Values})
		s.noteSeal()
	}
}

// Effects brings the users and settings up to date before an entry's effects are delivered.
func (s *State) Effects(group int, done *commands.Effects) {
	if group == shards.First && s.sealed.Err() == nil {
		s.observeFirstGroup(done)
	}
	// A node that has started or returns from a pause must not deliver messages to a revoked user.
	if len(done.Emitted) > 0 && s.cfg.Started() && s.usesRegistry() {
		s.deliveries.await(s.cfg.Running, group, MaxStaleness)
	}
}

func (s *State) observeFirstGroup(done *commands.Effects) {
	if e := s.raft.Shard(shards.First).Engine(); done.Restored && e != nil {
		c, sealed := StoredIn(e)
		s.applySettings(c.Settings)
		if s.applyUsers(c.Users); sealed {
			s.noteSeal()
		}
	}
	for _, effect := range done.Emitted {
		switch d := effect.(type) {
		case config.Decided:
			s.applySettings(d)
		case acl.Decided:
			s.applyUsers(d)
		case decided.Sealed:
			s.noteSeal()
		}
	}
}

func (s *State) applySettings(d config.Decided) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if d.Index > s.current.Settings.Index {
		s.current.Settings = d
		s.cfg.Live.SetShared(d)
		s.unsaved.Notify()
	}
}

// applyUsers saves the users before applying them, so that a password stays required after
// a crash. Changes are rare enough to write the file during apply.
func (s *State) applyUsers(d acl.Decided) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if d.Index > s.Users.Index() {
		s.save(usersFile, d)
		s.current.Users = d
	}
	s.Users.Adopt(d)
}

// IsDefault reports whether nobody has given a replicated setting a value, not even its default one.
func (s *State) IsDefault(name string) bool {
	_, isOwn := s.cfg.Settings.Replicated[name]
	_, isStored := s.snapshot().Settings.Values[name]
	return !isOwn && !isStored
}

func (s *State) snapshot() Copy {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.current
}

// KeepSaved calls Flush after each change of the settings, until ctx ends.
func (s *State) KeepSaved(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-s.unsaved:
			s.Flush()
		}
	}
}

// Flush caches the settings for the next start, if they have changed.
func (s *State) Flush() {
	s.saving.Lock()
	defer s.saving.Unlock()
	if d := s.snapshot().Settings; d.Index > s.saved {
		s.saved = d.Index
		s.save(settingsFile, d)
	}
}

func (s *State) save(file string, value any) {
	if !s.cfg.Settings.Durable() {
		return
	}
	path := filepath.Join(s.cfg.Settings.Dir, file)
	if err := textfile.WriteJSON(path, value); err != nil {
		s.cfg.Log.Warn("cannot cache cluster state for the next start", "file", path, "error", err)
	}
}
