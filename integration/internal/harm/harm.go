// Package harm damages the files of a coordd node that does not run, by a seed:
// as disks do that flip bits, and as crashes do in the middle of a write.
//
// What a node has to do with such a folder stands in docs/operations/RECOVERY.md. Whatever
// was hit, it must either end with one line that says what is damaged and where,
// or start with all that it had. It must never start with something else.
package harm

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// Harm is one way to damage a data folder.
type Harm struct {
	Name   string
	Starts bool // the node must start, with all that it had

	// Do damages the folder and says what it did. It returns fs.ErrNotExist where
	// there is nothing to damage.
	Do func(dir string, r *rand.Rand) (what string, err error)
}

// All are the ways there are.
var All = []Harm{
	{"torn-log", true, tearLog},
	{"cut-log", false, cutLog},
	{"flip-log", false, flipIn("*/log/*.wal", "*/log/log.db")},
	{"flip-log-list", false, flipIn("*/log/wal-meta.db")},
	{"flip-snapshot", false, flipIn("group-*/snapshots/*/state.bin", "group-*/snapshots/*/meta.json")},
	{"cut-snapshot", false, cutIn("group-*/snapshots/*/state.bin", "group-*/snapshots/*/meta.json")},
	{"flip-vote", false, flipIn("stable/stable.db")},
	{"cut-vote", false, cutIn("stable/stable.db")},
	{"flip-node", false, flipIn("node.json", "*/watermark")},
}

// Named finds a harm.
func Named(name string) (Harm, bool) {
	i := slices.IndexFunc(All, func(h Harm) bool { return h.Name == name })
	if i < 0 {
		return Harm{}, false
	}
	return All[i], true
}

// Refused tells whether the last line of a node's log is one that a damaged folder
// deserves: it is damaged, or, where a bit of a version was hit, from the future.
func Refused(line string) bool {
	return strings.Contains(line, "is damaged: ") || strings.Contains(line, "use the coordd version that wrote it")
}

// one draws a file that matches one of the patterns.
func one(dir string, r *rand.Rand, patterns ...string) (string, error) {
	var all []string
	for _, pattern := range patterns {
		found, err := filepath.Glob(filepath.Join(dir, pattern))
		if err != nil {
			return "", err
		}
		all = append(all, found...)
	}
	if len(all) == 0 {
		return "", fmt.Errorf("%v in %s: %w", patterns, dir, fs.ErrNotExist)
	}
	return all[r.IntN(len(all))], nil
}

// edit changes a file in place, and only where change writes, so that room which
// was only set aside stays so.
func edit(path string, change func(f *os.File, b []byte) error) error {
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	b, err := os.ReadFile(path)
	if err == nil {
		err = change(f, bytes.TrimRight(b, "\x00"))
	}
	return errors.Join(err, f.Close())
}

// flipIn flips one bit of a byte that is not 0, since files have many that nobody reads.
func flipIn(patterns ...string) func(string, *rand.Rand) (string, error) {
	return func(dir string, r *rand.Rand) (what string, err error) {
		path, err := one(dir, r, patterns...)
		if err != nil {
			return "", err
		}
		return what, edit(path, func(f *os.File, b []byte) error {
			if len(b) == 0 {
				return fmt.Errorf("%s is empty: %w", path, fs.ErrNotExist)
			}
			at, bit := r.IntN(len(b)), r.IntN(8)
			for b[at] == 0 {
				at = r.IntN(len(b))
			}
			what = fmt.Sprintf("bit %d of byte %d of %s", bit, at, path)
			_, err := f.WriteAt([]byte{b[at] ^ 1<<bit}, int64(at))
			return err
		})
	}
}

// cutIn cuts a file somewhere.
func cutIn(patterns ...string) func(string, *rand.Rand) (string, error) {
	return func(dir string, r *rand.Rand) (what string, err error) {
		path, err := one(dir, r, patterns...)
		if err != nil {
			return "", err
		}
		return what, edit(path, func(f *os.File, b []byte) error {
			to := r.IntN(len(b) + 1)
			what = fmt.Sprintf("%s cut to %d bytes", path, to)
			return f.Truncate(int64(to))
		})
	}
}

// newestLog draws a group or the journal and finds the file that its log is being written to.
func newestLog(dir string, r *rand.Rand) (string, error) {
	log, err := one(dir, r, "*/log")
	if err != nil {
		return "", err
	}
	files, err := filepath.Glob(filepath.Join(log, "*.wal"))
	if err == nil && len(files) == 0 {
		err = fmt.Errorf("%s holds no file of raft-wal's: %w", log, fs.ErrNotExist)
	}
	if err != nil {
		return "", err
	}
	return slices.Max(files), nil
}

// cutLog zeroes the end of what was written to a log, as a disk does that has
// said it had written and had not.
func cutLog(dir string, r *rand.Rand) (what string, err error) {
	path, err := newestLog(dir, r)
	if err != nil {
		return "", err
	}
	return what, edit(path, func(f *os.File, b []byte) error {
		size := min(len(b), 1+r.IntN(4096))
		what = fmt.Sprintf("%s: nothing but zeros from byte %d of %d", path, len(b)-size, len(b))
		_, err := f.WriteAt(make([]byte, size), int64(len(b)-size))
		return err
	})
}

// The head of a frame of raft-wal's: its kind, three bytes of nothing, the length
// of what follows. Frames begin at multiples of eight.
const (
	walEntry = 1
	walFrame = 8
)

// tearLog puts the beginning of a write that never ended behind a log: a frame's
// head and a part of the entry, in pages of which some have reached the disk.
func tearLog(dir string, r *rand.Rand) (what string, err error) {
	path, err := newestLog(dir, r)
	if err != nil {
		return "", err
	}
	return what, edit(path, func(f *os.File, b []byte) error {
		at := (len(b) + walFrame - 1) / walFrame * walFrame
		size := 1 + r.IntN(20000)
		torn := make([]byte, walFrame+r.IntN(size))
		for i := range torn {
			torn[i] = byte(r.Uint32())
		}
		copy(torn, []byte{walEntry, 0, 0, 0})
		binary.LittleEndian.PutUint32(torn[4:], uint32(size))
		for page := 4096; page < len(torn); page += 4096 {
			if r.IntN(2) == 0 {
				clear(torn[page:min(page+4096, len(torn))])
			}
		}
		what = fmt.Sprintf("%s: %d bytes of a write of %d behind its end at byte %d", path, len(torn), size+walFrame, at)
		_, err := f.WriteAt(torn, int64(at))
		return err
	})
}
