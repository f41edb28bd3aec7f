package node

import (
	"sync"
	"time"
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
