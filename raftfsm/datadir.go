package raftfsm

import (
	"os"

	"coordd/raftfsm/internal/storage"
)

// Member is a node of the cluster: its ID, PeerAddr, ClientAddr and TLSPort.
type Member = storage.Member

// DamageError reports a corrupt or missing File in a data directory, and What is wrong with it.
type DamageError = storage.DamageError

// VersionError reports a File that a newer coordd wrote, and What version it has.
type VersionError = storage.VersionError

// Accessible returns an error if dir is not a directory, or if this process cannot read
// and write coordd's files in it. A directory that does not exist yet is accessible.
func Accessible(dir string) error { return storage.Accessible(dir) }

// Founded returns the number of key groups of the cluster that a data directory belongs
// to, or 0 if it belongs to none or does not exist. A directory in use is an error.
func Founded(dir string) (groups int, err error) {
	if _, err := os.Stat(dir); err != nil {
		return 0, nil // Open reports the cause
	}
	d, err := storage.LockDir(dir)
	if err != nil {
		return 0, err
	}
	defer d.Close()
	err = d.Load()
	return d.Node.AllGroups(), err
}
