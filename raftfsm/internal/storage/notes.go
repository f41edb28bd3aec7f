package storage

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
)

// Note is the path of a small text file in a data directory. Unlike a new field of node.json,
// older releases ignore it. Notes are for the next start, so a directory in memory keeps none.
type Note string

// Note returns the note with the given file name.
func (d *Dir) Note(name string) Note {
	if d.InMemory() {
		return ""
	}
	return Note(filepath.Join(d.Path, name))
}

// Read returns the text, or "" if there is no such file.
func (n Note) Read() (string, error) {
	text, err := os.ReadFile(string(n))
	if errors.Is(err, os.ErrNotExist) {
		return "", nil
	}
	return strings.TrimSpace(string(text)), err
}

// Write replaces the text atomically and durably.
func (n Note) Write(text string) error {
	if n == "" {
		return nil
	}
	return writeFileSynced(string(n), []byte(text))
}

// Remove deletes the file, if there is one.
func (n Note) Remove() error { return os.RemoveAll(string(n)) }
