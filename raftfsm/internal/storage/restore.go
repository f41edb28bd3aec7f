package storage

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"coordd/internal/atomicfile"
)

// restoringDir is the subdirectory in which a restore builds the data directory, which may be
// a mount point and so cannot be renamed into place.
const restoringDir = "restoring"

// Populate fills an empty or missing data directory with what build writes, node.json last.
// After an error the directory is as it was. After a crash no node starts on it, and Populate
// may be repeated.
func Populate(path string, build func(*Dir) error) (err error) {
	if err := Accessible(path); err != nil {
		return err
	}
	if _, err := restoreLeftovers(path); err != nil { // before the lock file changes anything
		return err
	}
	var created []string // innermost first
	for p := filepath.Join(path, "lock"); !Exists(p) && p != filepath.Dir(p); p = filepath.Dir(p) {
		created = append(created, p)
	}
	if err := os.MkdirAll(path, 0o700); err != nil {
		return fmt.Errorf("data directory %s cannot be created: %w", path, err)
	}
	d, err := LockDir(path)
	if err != nil {
		return err
	}
	defer d.Close()
	if err := d.discardRestore(); err != nil {
		return err
	}
	if err = d.buildAndInstall(build); err != nil {
		err = errors.Join(ExplainDiskFull(path, err), d.discardRestore())
		for _, p := range created {
			err = errors.Join(err, os.Remove(p))
		}
		return err
	}
	for _, p := range created {
		err = errors.Join(err, atomicfile.Sync(filepath.Dir(p)))
	}
	return err
}

// restoreLeftovers lists what an interrupted restore has already moved into dir. It fails if
// dir holds anything else.
func restoreLeftovers(dir string) (names []string, err error) {
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	installing := Exists(filepath.Join(dir, restoringDir, NodeFileName))
	for _, entry := range entries {
		name := entry.Name()
		owned := slices.ContainsFunc(ownedNames, func(pattern string) bool {
			ok, _ := filepath.Match(pattern, name)
			return ok
		})
		switch {
		case name == "lost+found", name == "lock", name == restoringDir && Exists(filepath.Join(dir, "lock")):
		case installing && owned && name != NodeFileName:
			names = append(names, name)
		default:
			return nil, fmt.Errorf("data directory %s is not empty (it contains %s): restore into a new or empty directory", dir, name)
		}
	}
	return names, nil
}

func (d *Dir) discardRestore() error {
	names, err := restoreLeftovers(d.Path)
	if err != nil {
		return err
	}
	for _, name := range append(names, restoringDir) {
		if err := os.RemoveAll(d.join(name)); err != nil {
			return err
		}
	}
	return nil
}

func (d *Dir) buildAndInstall(build func(*Dir) error) error {
	staging := &Dir{Path: d.join(restoringDir)}
	if err := os.Mkdir(staging.Path, 0o700); err != nil {
		return err
	}
	if err := build(staging); err != nil {
		return err
	}
	entries, err := os.ReadDir(staging.Path)
	if err = errors.Join(err, keepOwner(d.Path, restoringDir)); err != nil {
		return err
	}
	for _, entry := range entries {
		if name := entry.Name(); name != NodeFileName {
			err = errors.Join(err, os.Rename(staging.join(name), d.join(name)))
		}
	}
	if err = errors.Join(err, atomicfile.Sync(d.Path)); err != nil {
		return err
	}
	if err := os.Rename(staging.join(NodeFileName), d.join(NodeFileName)); err != nil {
		return err
	}
	return errors.Join(os.Remove(staging.Path), atomicfile.Sync(d.Path))
}
