//go:build linux

package faultfs

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path"
	"slices"
	"strings"
	"syscall"
)

// A change of names that is not on disk yet. Its paths are kept as they are now:
// when what they lead to is renamed, or a folder on the way, so are they.
type change struct {
	kind  changeKind
	path  string // where lies what was made or moved; removed: where it lay
	from  string // moved: where it lay
	grave string // where lies what was removed or replaced; "": nothing
}

type changeKind int

const (
	made changeKind = iota
	removed
	moved
)

// names lists all that the change touches.
func (c *change) names() []string {
	return slices.DeleteFunc([]string{c.path, c.from, c.grave}, func(name string) bool { return name == "" })
}

// in tells whether the change is one of a folder's names.
func (c *change) in(folder string) bool {
	return path.Dir(c.path) == folder || c.kind == moved && path.Dir(c.from) == folder
}

// within tells whether a path is folder or lies below it.
func within(name, folder string) bool { return name == folder || strings.HasPrefix(name, folder+"/") }

// note adds a change; it needs mu, like all below.
func (d *disk) note(c *change) { d.journal = append(d.journal, c) }

// mkdir makes a folder.
func (d *disk) mkdir(path string, perm os.FileMode) error {
	if d.faults.full(path, false) {
		return syscall.ENOSPC
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if err := os.Mkdir(d.at(path), perm); err != nil {
		return err
	}
	d.note(&change{kind: made, path: path})
	return nil
}

// remove removes a file or an empty folder.
func (d *disk) remove(path string, folder bool) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if folder {
		if in, err := os.ReadDir(d.at(path)); err != nil || len(in) > 0 {
			return cmp.Or(err, error(syscall.ENOTEMPTY))
		}
	}
	grave, err := d.bury(path)
	if err != nil {
		return err
	}
	d.note(&change{kind: removed, path: path, grave: grave})
	return nil
}

// rename gives a file or folder another name, and removes what had it.
func (d *disk) rename(from, to string) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if _, err := os.Lstat(d.at(from)); err != nil || from == to {
		return err
	}
	grave := ""
	info, err := os.Lstat(d.at(to))
	if err == nil && info.IsDir() {
		return syscall.EEXIST // nobody needs it, and it has rules of its own
	}
	if err == nil {
		if grave, err = d.bury(to); err != nil {
			return err
		}
	}
	if err := d.move(from, to); err != nil {
		if grave != "" {
			err = errors.Join(err, d.move(grave, to))
		}
		return err
	}
	d.note(&change{kind: moved, path: to, from: from, grave: grave})
	return nil
}

// bury keeps what is removed, as long as the removal is not on disk.
func (d *disk) bury(path string) (grave string, err error) {
	d.graves++
	grave = fmt.Sprintf("%s/%d", gone, d.graves)
	return grave, d.move(path, grave)
}

// move renames, and what is noted of names with it.
func (d *disk) move(from, to string) error {
	if err := os.Rename(d.at(from), d.at(to)); err != nil {
		return err
	}
	for _, c := range d.journal {
		for _, name := range []*string{&c.path, &c.from, &c.grave} {
			// Where something lay is no longer the thing that lies there now.
			place := name == &c.from || name == &c.path && c.kind == removed
			if within(*name, from) && !(place && *name == from) {
				*name = to + strings.TrimPrefix(*name, from)
			}
		}
	}
	return nil
}

// settle puts the chosen changes on disk, and with each all earlier ones of the
// same names: no file system has the later one without them.
func (d *disk) settle(chosen func(*change) bool) {
	var names, graves []string
	var left []*change
	for _, c := range slices.Backward(d.journal) {
		along := slices.ContainsFunc(c.names(), func(name string) bool {
			return slices.Contains(names, name) || slices.ContainsFunc(graves, func(g string) bool { return within(name, g) })
		})
		if !along && !chosen(c) {
			left = append(left, c)
			continue
		}
		names = append(names, c.names()...)
		if c.grave != "" {
			graves = append(graves, c.grave)
			_ = os.RemoveAll(d.at(c.grave)) // only room
		}
	}
	slices.Reverse(left)
	d.journal = left
}

// undo takes the newest change back.
func (d *disk) undo() error {
	c := d.journal[len(d.journal)-1]
	d.journal = d.journal[:len(d.journal)-1]
	if c.kind == made {
		return os.RemoveAll(d.at(c.path))
	}
	if c.kind == moved {
		if err := d.move(c.path, c.from); err != nil {
			return err
		}
	}
	if c.grave != "" {
		return d.move(c.grave, c.path)
	}
	return nil
}
