package raftfsm

import (
	"os"
	"slices"

	"coordd/raftfsm/internal/offline"
	"coordd/raftfsm/internal/storage"
)

// Types for data directories on which no node runs.
type (
	DamageError   = storage.DamageError   // a file is corrupt or missing
	VersionError  = storage.VersionError  // a newer coordd wrote a file
	NewMachine    = offline.NewMachine    // as in Config
	Finding       = offline.Finding       // one result of Check
	Recovery      = offline.Recovery      // makes a new cluster from what is left of an old one
	Skip          = offline.Skip          // commands that a Recovery leaves out
	RestoreConfig = offline.RestoreConfig // describes the directory that Restore creates
	Seed          = offline.Seed          // the state that one of its groups starts from
)

// Accessible returns an error if dir is not a directory, or if this process cannot read
// and write coordd's files in it. A directory that does not exist yet is accessible.
func Accessible(dir string) error { return storage.Accessible(dir) }

// HasCluster reports whether a data directory belongs to a cluster, or Open will say why it cannot tell.
func HasCluster(dir string) bool {
	groups, err := Founded(dir)
	return groups > 0 || err != nil
}

// Founded returns the number of data groups of the cluster that a data directory belongs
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

// Founders returns how many nodes bootstrapped the cluster of a data directory. It is 0 if the node joined
// later, or if the directory cannot be read.
func Founders(dir string) int {
	file, err := storage.ReadNodeFile(dir)
	if err != nil {
		return 0
	}
	return len(file.Voters)
}

// Check verifies all checksums in a data directory, that its files agree, and that its log can be
// replayed. It changes nothing, and needs no write permission. An error means that the directory could not be
// examined at all.
func Check(dir string, newMachine NewMachine) ([]Finding, error) {
	return offline.Check(dir, newMachine)
}

// Healthy reports whether no finding is bad.
func Healthy(findings []Finding) bool {
	return !slices.ContainsFunc(findings, func(f Finding) bool { return f.Bad })
}

// Startable reports whether a node can start on the directory without losing anything.
func Startable(findings []Finding) bool {
	return !slices.ContainsFunc(findings, func(f Finding) bool { return f.Bad && !f.Harmless })
}

// OpenRecovery reads the newest replica of each group in dir and in the directories of other nodes, which are
// only read. Groups may be missing; Commit then fails unless they are dropped or replaced.
//
// It leaves out the commands that skips name. Replicas cannot diverge by that, because the new cluster has only
// the resulting state.
func OpenRecovery(dir string, others []string, skips []Skip, newMachine NewMachine) (*Recovery, error) {
	return offline.OpenRecovery(dir, others, skips, newMachine)
}

// ParseSkip reads GROUP:ENTRY, GROUP:ENTRY:COMMAND or GROUP:ENTRY:FIRST-LAST.
func ParseSkip(text string) (Skip, error) { return offline.ParseSkip(text) }

// Restore creates the data directory of a new single-node cluster, and returns the new IDs.
// After an error the directory is as it was.
func Restore(c RestoreConfig) (cluster, node string, err error) { return offline.Restore(c) }
