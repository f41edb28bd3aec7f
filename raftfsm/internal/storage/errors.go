package storage

import (
	"cmp"
	"fmt"
	"runtime/debug"
)

// DamageError reports a corrupt or missing file in a data directory. A node that has lost
// entries or a vote must not continue under its ID, because other nodes rely on them.
type DamageError struct {
	File string // file or directory
	What string // the problem and its consequence
}

// Error implements error. It gives the problem and the remedy in one line.
func (e *DamageError) Error() string {
	return fmt.Sprintf("%s is damaged: %s; this node cannot continue safely because it may have lost acknowledged data: "+
		"keep the directory, remove this node with CLUSTER FORGET and restart it on an empty directory with --join; "+
		"if no majority remains, see coordd help recover", e.File, e.What)
}

// Damaged returns a DamageError with a formatted description.
func Damaged(file, what string, args ...any) error {
	return &DamageError{file, fmt.Sprintf(what, args...)}
}

// VersionError reports a file written by a newer coordd.
type VersionError struct {
	File string // file or directory
	What string // its version and the supported one
}

// Error implements error.
func (e *VersionError) Error() string {
	return fmt.Sprintf("%s: %s: use the coordd version that wrote it, or a newer one", e.File, e.What)
}

// CatchPanic runs read, and reports a panic or memory fault in it as damage to file.
func CatchPanic(file string, read func() error) (err error) {
	before := debug.SetPanicOnFault(true)
	defer debug.SetPanicOnFault(before)
	defer func() {
		if r := recover(); r != nil {
			err = Damaged(file, "it cannot be read: %v", r)
		}
	}()
	return read()
}

// writeFailure explains a failed append. raft-wal hides why it could not create a segment.
func writeFailure(dir string, err error) error {
	cause := cmp.Or(location{path: dir}.check(), ExplainDiskFull(dir, err))
	return fmt.Errorf("the log in %s could not be written: %w", dir, cause)
}
