package storage

import (
	"fmt"
	"runtime/debug"
)

// DamageError says that a file of a data folder is not as this node has
// written it. A node that has lost entries or a vote must not go on under its
// name: others count on what it has promised.
type DamageError struct {
	File string // the file or folder
	What string // what is wrong with it, and what that may have cost
}

// Error implements error: one line, of what is broken and what to do.
func (e *DamageError) Error() string {
	return fmt.Sprintf("%s is damaged: %s; this node cannot continue safely because it may have lost acknowledged data: "+
		"keep the directory, remove this node with CLUSTER FORGET and restart it on an empty directory with --join; "+
		"if no majority remains, see coordd help recover", e.File, e.What)
}

func Damaged(file, what string, args ...any) error {
	return &DamageError{file, fmt.Sprintf(what, args...)}
}

// VersionError says that a newer coordd has written a file.
type VersionError struct {
	File string // the file or folder
	What string // which version it has, and which this program knows
}

// Error implements error.
func (e *VersionError) Error() string {
	return fmt.Sprintf("%s: %s: use the coordd version that wrote it, or a newer one", e.File, e.What)
}

// carefully runs what reads a file whose reader may panic, or reach for memory
// that is not there, when the file is damaged.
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
