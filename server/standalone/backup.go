package standalone

import (
	"io"

	"coordd/server/internal/backup"
	"coordd/server/internal/node"
	"coordd/server/internal/offline"
)

// BackupInfo describes a backup.
type BackupInfo = backup.Header

// Restored describes a data directory made from a backup.
type Restored = node.Restored

// RestoredQueue is a queue of such a directory that has jobs to deliver.
type RestoredQueue = offline.RestoredQueue

// CopyBackup copies a backup, verifying its checksums and that it is complete. It also decodes
// every key, unless the backup has a newer feature version than this binary.
func CopyBackup(w io.Writer, r io.Reader) (BackupInfo, error) { return backup.Copy(w, r) }

// SaveBackup is CopyBackup to a file, which is created or replaced only on success.
func SaveBackup(path string, r io.Reader) (info BackupInfo, err error) {
	err = backup.WriteFile(path, func(w io.Writer) (err error) {
		info, err = backup.Copy(w, r)
		return err
	})
	return info, err
}

// CheckBackup verifies a backup's checksums and decodes every key.
func CheckBackup(r io.Reader) (BackupInfo, error) { return backup.Check(r) }

// Restore makes dir, which must be empty or missing, the first node of a new cluster. raftLog
// is the node's raft-log setting. After an error nothing has changed.
func Restore(dir, raftLog string, r io.Reader) (*Restored, error) {
	restored, err := offline.Restore(dir, raftLog, r)
	return (*Restored)(restored), err
}

// RestorePaused is Restore that also pauses every queue.
func RestorePaused(dir, raftLog string, r io.Reader) (*Restored, error) {
	restored, err := offline.RestorePaused(dir, raftLog, r)
	return (*Restored)(restored), err
}
