package storage

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// location is a file that a node keeps open, and the path at which the next start will look for it.
// The zero value is that of a file in memory.
type location struct {
	path string
	file os.FileInfo // nil if any file at path will do
}

func locate(path string) (location, error) {
	file, err := os.Stat(path)
	return location{path, file}, err
}

// check returns an error if the path no longer leads to the file. A failing disk is not its concern.
func (l location) check() error {
	if l.path == "" {
		return nil
	}
	found, err := os.Stat(l.path)
	switch {
	case errors.Is(err, os.ErrNotExist), errors.Is(err, unix.ENOTDIR):
		return fmt.Errorf("%s has been deleted or moved", l.path)
	case err == nil && l.file != nil && !os.SameFile(l.file, found):
		return fmt.Errorf("%s has been replaced", l.path)
	}
	return nil
}

// CheckLocation returns an error if node.json, the stable store or the journal is no longer where the next
// start will look for it. The directory must be on disk.
func (d *Dir) CheckLocation() error {
	paths := []string{d.Path, filepath.Join(d.Path, NodeFileName), StablePath(d.Path)}
	if d.File().Format == JournalDirFormat {
		paths = append(paths, filepath.Join(d.Path, JournalDir))
	}
	for _, path := range paths {
		if err := (location{path: path}).check(); err != nil {
			return err
		}
	}
	return nil
}

// CheckLocation does the same for a group's log.
func (l *Log) CheckLocation() error { return l.location.check() }
