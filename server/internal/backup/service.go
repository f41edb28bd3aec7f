package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"coordd/commands/core"
	"coordd/commands/trait"
	"coordd/frontend/acl"
	"coordd/frontend/admin"
	"coordd/frontend/crossgroup"
	"coordd/internal/features"
	"coordd/internal/syntax"
	"coordd/resp"
	"coordd/server/internal/frozen"
	"coordd/server/internal/settings"
	"coordd/server/internal/shards"
)

// Service runs a node's backups and exports, and lends views to those of other nodes.
type Service struct {
	Raft    *shards.Raft
	Running context.Context // ends when the node stops
	Version string
	Users   *acl.Users
	// Authorize checks a command against the latest users.
	Authorize func(c *core.Client, args []string) (refusal resp.Reply)
	// Registry returns the latest users and settings, or nil while the first group holds them.
	Registry func() (map[string]string, error)
	Commands func() uint64 // counts the commands that the node has answered
	Log      *slog.Logger

	Transactions *crossgroup.Coordinator

	exports atomic.Int32 // running backups and exports
	lent    frozen.Host

	mu    sync.Mutex // guards stats
	stats admin.Backups
}

// Stats describes this node's backups. LastSuccess includes the cluster's files in backup-dir,
// so it survives a restart.
func (s *Service) Stats() admin.Backups {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.stats
}

// record counts an attempt.
func (s *Service) record(began time.Time, err error) {
	if err == nil {
		s.found(began)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.stats.LastFailed = err != nil; s.stats.LastFailed {
		s.stats.Failed++
	} else {
		s.stats.Completed++
	}
}

// found notes a complete backup, which another node may have taken.
func (s *Service) found(began time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if began.After(s.stats.LastSuccess) {
		s.stats.LastSuccess, s.stats.LastFailed = began, false
	}
}

// replyError is an error whose text is a complete RESP error.
type replyError struct{ error }

// writeBackup writes a backup of the whole cluster.
func (s *Service) writeBackup(w io.Writer) error {
	h := Header{Created: time.Now().UTC(), Cluster: s.Raft.ClusterID(), Node: s.Raft.ID(), Version: s.Version}
	// Taken first, so that the first group's view is sealed if there are any.
	registry, err := s.Registry()
	if err != nil {
		return replyError{errors.New(s.Raft.NoLeader().Str)}
	}
	cut, err := s.freezeGroups()
	if err != nil {
		return replyError{err}
	}
	defer s.endExport(cut)
	h.AuthRequired = !s.Users.Open()
	for _, view := range cut.views {
		id, info := view.id, view.Info()
		h.Keys += info.Keys
		h.FeatureVersion = max(h.FeatureVersion, info.Position.FeatureVersion)
		h.Resharded = h.Resharded || info.Restricted
		h.Groups = append(h.Groups, Group{ID: id, Index: info.Position.Index, Keys: info.Keys, Slots: Slots(cut.ring, id)})
	}
	return Write(w, h, registry, func(w io.Writer) error {
		for _, view := range cut.views {
			if _, err := view.Write(s.paced(w), nil); err != nil {
				return fmt.Errorf("group %d: %w", view.id, err)
			}
		}
		return nil
	})
}

var dumpAllUsage = syntax.NewUsage("dumpall", "STREAM", nil)

// Specs returns DUMPALL, and the part of Redis's replication protocol that redis-cli --rdb uses.
func (s *Service) Specs() core.Group {
	const flags = core.Exports | core.Admin | core.NoScript | core.NoMulti
	return core.Group{Name: "server", Specs: []core.Spec{{
		Name: "dumpall", Arity: 2, Flags: flags, SinceFeature: features.V2, Traits: trait.NeedsQuorum, Since: "coordd", Conn: s.dumpAll,
		Syntax: dumpAllUsage.Syntax, Summary: "Streams a backup of the whole cluster, for coordd backup.",
	}, {
		Name: "replconf", Arity: -1, Flags: flags, SinceFeature: features.V2, Since: "3.0.0", Conn: replconf,
		Syntax: "[option value [option value ...]]", Summary: "Sets the options of the next SYNC.",
	}, {
		Name: "sync", Arity: 1, Flags: flags, SinceFeature: features.V2, Traits: trait.NeedsQuorum, Since: "1.0.0", Conn: s.sendRDB,
		Summary: "Sends the data of the whole cluster as an RDB file.",
	}}}
}

// dumpAll sends a backup file as any number of bulk strings, followed by OK or an error.
func (s *Service) dumpAll(c *core.Client, args []string) resp.Reply {
	if !strings.EqualFold(args[1], "stream") {
		return dumpAllUsage.SyntaxError(args)
	}
	began := time.Now()
	if refusal := s.Authorize(c, args); refusal.IsError() {
		return refusal
	}
	err := s.writeBackup(&bulkWriter{w: c.Stream()})
	s.record(began, err)
	if err == nil {
		s.Log.Info("backup sent", "addr", c.Addr(), "user", c.State().User, "duration", time.Since(began).Round(time.Millisecond))
		return resp.OK
	}
	s.Log.Warn("backup failed", "addr", c.Addr(), "error", err)
	if _, complete := err.(replyError); complete {
		return resp.Error(err.Error())
	}
	return resp.Error("ERR " + err.Error())
}

// bulkWriter sends each write as a bulk string.
type bulkWriter struct {
	w   io.Writer
	buf []byte
}

// Write implements io.Writer.
func (b *bulkWriter) Write(p []byte) (int, error) {
	b.buf = fmt.Appendf(b.buf[:0], "$%d\r\n", len(p))
	b.buf = append(append(b.buf, p...), "\r\n"...)
	if _, err := b.w.Write(b.buf); err != nil {
		return 0, err
	}
	return len(p), nil
}

// RunSchedule takes periodic backups, if configured, until ctx ends.
func (s *Service) RunSchedule(ctx context.Context, c settings.Backups) {
	if c.LacksDir() {
		s.Log.Warn("no backups are scheduled: backup-interval and backup-keep need backup-dir")
	}
	if c.Dir != "" {
		(&Schedule{Dir: c.Dir, Interval: c.Interval, Keep: c.Keep, Cluster: s.Raft.ClusterID(), Log: s.Log, Write: s.writeBackup, Done: s.record, Found: s.found}).Run(ctx)
	}
}
