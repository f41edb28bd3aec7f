package node

import (
	"context"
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
	groups, release, err := n.freezeGroups(n.running)
	if err != nil {
		return replyError{err}
	}
	defer release()
	h.AuthRequired = !n.users.Open()
	for _, g := range groups {
		at, keys := g.view.Position(), g.view.KeyCount()
		h.Keys += keys
		h.FeatureVersion = max(h.FeatureVersion, at.FeatureVersion)
		h.Groups = append(h.Groups, backup.Group{ID: g.id, Index: at.Index, Keys: keys, Slots: backup.Slots(n.ring, g.id)})
	}
	return backup.Write(w, h, func(w io.Writer) error {
		for _, g := range groups {
			if _, err := g.view.WriteTo(n.paced(w)); err != nil {
				return err
			}
		}
		return nil
	})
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
