package storage

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"coordd/internal/atomicfile"
)

// RecoveringDir is the subdirectory in which a recovery builds the new data directory. It
// is complete once it has a node.json.
const RecoveringDir = "recovering"

// InstallRecovered moves the current files to the subdirectory at path backup and those of
// RecoveringDir into their place. It can be repeated after a crash at any point: no node
// starts without node.json, which leaves first and arrives last.
func (d *Dir) InstallRecovered(backup string, rename func(from, to string) error) error {
	if err := os.MkdirAll(backup, 0o700); err != nil {
		return err
	}
	if err := keepOwner(d.Path, filepath.Base(backup), RecoveringDir); err != nil {
		return err
	}
	fresh, err := os.ReadDir(d.join(RecoveringDir)) // whatever is not installed yet
	if err != nil {
		return err
	}
	names := []string{NodeFileName}
	for _, entry := range fresh {
		if entry.Name() != NodeFileName {
			names = append(names, entry.Name())
		}
	}
	surplus, err := d.surplusGroups()
	if err != nil {
		return err
	}
	for _, name := range slices.Concat(names, surplus, []string{JournalDir}) {
		if old := d.join(name); Exists(old) {
			if err := rename(old, filepath.Join(backup, name)); err != nil {
				return err
			}
		}
	}
	if err := errors.Join(atomicfile.Sync(backup), atomicfile.Sync(d.Path)); err != nil {
		return err
	}
	for _, name := range slices.Backward(names) {
		if err := rename(d.join(RecoveringDir, name), d.join(name)); err != nil {
			return err
		}
	}
	return errors.Join(os.Remove(d.join(RecoveringDir)), atomicfile.Sync(d.Path))
}

// surplusGroups returns the directories of groups that the recovered cluster does not have.
func (d *Dir) surplusGroups() (names []string, err error) {
	node, err := ReadNodeFile(d.join(RecoveringDir))
	if err != nil {
		return nil, err
	}
	entries, err := os.ReadDir(d.Path)
	for _, entry := range entries {
		var id int
		if _, err := fmt.Sscanf(entry.Name(), "group-%d", &id); err == nil && id > node.Groups {
			names = append(names, entry.Name())
		}
	}
	return names, err
}

func (d *Dir) join(parts ...string) string { return filepath.Join(d.Path, filepath.Join(parts...)) }
