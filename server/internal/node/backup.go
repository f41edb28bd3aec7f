package node

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"time"

	"coordd/commands"
	"coordd/resp"
	"coordd/server/internal/backup"
)

// BackupStats describes the backups that this node has taken, scheduled or requested.
type BackupStats struct {
	// LastSuccess is when the newest complete backup began, or zero. It includes this
	// cluster's files in backup-dir, so it survives a restart.
	LastSuccess time.Time
	LastFailed  bool // the latest attempt failed
	Completed   uint64
	Failed      uint64
}

// backupState guards a node's BackupStats.
type backupState struct {
	mu    sync.Mutex
	stats BackupStats
}

// BackupStats returns the node's backup statistics.
func (n *Node) BackupStats() BackupStats {
	n.backups.mu.Lock()
	defer n.backups.mu.Unlock()
	return n.backups.stats
}

// record counts an attempt.
func (b *backupState) record(began time.Time, err error) {
	if err == nil {
		b.found(began)
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.stats.LastFailed = err != nil; b.stats.LastFailed {
		b.stats.Failed++
	} else {
		b.stats.Completed++
	}
}

// found notes a complete backup, which another node may have taken.
func (b *backupState) found(began time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if began.After(b.stats.LastSuccess) {
		b.stats.LastSuccess, b.stats.LastFailed = began, false
	}
}

// replyError is an error whose text is a complete RESP error.
type replyError struct{ error }

// writeBackup writes a backup of the whole cluster.
func (n *Node) writeBackup(w io.Writer) error {
	h := backup.Header{Created: time.Now().UTC(), Cluster: n.raft.Cluster(), Node: n.raft.ID(), Version: Version}
	// Taken first, so that the first group's view is sealed if there are any.
	registry, err := n.sharedValues()
	if err != nil {
		return replyError{errors.New(n.noLeader().Str)}
	}
	cut, err := n.freezeGroups(n.running)
	if err != nil {
		return replyError{err}
	}
	defer n.endExport(cut)
	h.AuthRequired = !n.users.Open()
	for i, view := range cut.views {
		id, info := i+firstGroup, view.Info()
		h.Keys += info.Keys
		h.FeatureVersion = max(h.FeatureVersion, info.Position.FeatureVersion)
		h.Resharded = h.Resharded || info.Restricted
		h.Groups = append(h.Groups, backup.Group{ID: id, Index: info.Position.Index, Keys: info.Keys, Slots: backup.Slots(cut.ring, id)})
	}
	return backup.Write(w, h, registry, func(w io.Writer) error {
		for i, view := range cut.views {
			if _, err := view.Write(n.paced(w), nil); err != nil {
				return fmt.Errorf("group %d: %w", i+firstGroup, err)
			}
		}
		return nil
	})
}

// sharedValues returns the registry's latest users and settings, or nil before the migration.
func (n *Node) sharedValues() (map[string]string, error) {
	ctx, cancel := n.requestContext()
	defer cancel()
	if err := n.syncSettings(ctx); err != nil || !n.shared.Exist() {
		return nil, err
	}
	return n.shared.Encode(n.shared.Settings.Content(), n.shared.Users.Content()), nil
}

func (n *Node) backupCommands() commands.Group {
	return commands.Group{Name: "server", Specs: []commands.Spec{{
		Name: "dumpall", Arity: 2, Since: "coordd", Syntax: "STREAM", Conn: n.dumpAll,
		Flags:   commands.Exports | commands.SinceV2 | commands.Admin | commands.NoScript | commands.NoMulti,
		Summary: "Streams a backup of the whole cluster, for coordd backup.",
	}}}
}

// dumpAll sends a backup file as any number of bulk strings, followed by OK or an error.
func (n *Node) dumpAll(c *commands.Client, args []string) resp.Reply {
	if !strings.EqualFold(args[1], "stream") {
		return resp.Error("ERR syntax error")
	}
	began := time.Now()
	if refusal := n.reauthorize(c, args); refusal.IsError() {
		return refusal
	}
	err := n.writeBackup(&bulkWriter{w: c.Stream()})
	n.backups.record(began, err)
	if err == nil {
		n.log.Info("backup sent", "addr", c.Addr(), "user", c.State().User, "duration", time.Since(began).Round(time.Millisecond))
		return resp.OK
	}
	n.log.Warn("backup failed", "addr", c.Addr(), "error", err)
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

// scheduleBackups takes periodic backups, if configured, until ctx ends.
func (n *Node) scheduleBackups(ctx context.Context) {
	c := n.settings.Backups
	if c.LacksDir() {
		n.log.Warn("no backups are scheduled: backup-interval and backup-keep need backup-dir")
	}
	if c.Dir == "" {
		return
	}
	schedule := backup.Schedule{
		Dir: c.Dir, Interval: c.Interval, Keep: c.Keep, Cluster: n.raft.Cluster(), Log: n.log,
		Write: n.writeBackup, Done: n.backups.record, Found: n.backups.found,
	}
	schedule.Run(ctx)
}
