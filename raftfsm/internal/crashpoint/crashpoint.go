// Package crashpoint lists, for tests, the states in which a crash can leave a directory.
//
// It runs a child process under ptrace and copies the directory after every file operation,
// so it sees those of libraries too and needs neither hooks nor root. Each operation yields:
//
//   - the files as they are, which is what kill -9 leaves;
//   - each file as of its last sync, which is what a power loss can leave;
//   - for a write of several sectors, the file with its first, middle or last sector unwritten.
//
// Changes to names count as durable at once; integration/internal/faultfs models their loss.
// Writes through a memory mapping are not seen as operations.
package crashpoint

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"unique"
)

// sectorSize is how many bytes a disk writes atomically.
const sectorSize = 512

// progressFile is in the recorded directory but in no Image. Its size is the progress.
const progressFile = "crashpoint.progress"

// Image is one state that a crash can leave.
type Image struct {
	Name     string // the operation and the kind of crash
	Progress int    // the last value passed to SetProgress while this state was possible
	files    tree
}

// tree maps relative paths to contents, interned because most are shared between images.
// The path of a directory ends with a slash.
type tree map[string]unique.Handle[string]

// SetProgress is called by the traced process to say how much of its work it has acknowledged.
func SetProgress(dir string, n int) error {
	f, err := os.OpenFile(filepath.Join(dir, progressFile), os.O_WRONLY|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	defer f.Close()
	return f.Truncate(int64(n))
}

// Record runs cmd, which works in the empty directory dir, and returns the distinct images.
// The output of cmd must be nil or an *os.File.
func Record(cmd *exec.Cmd, dir string) ([]*Image, error) {
	dir, err := filepath.EvalSymlinks(dir)
	if err != nil {
		return nil, err
	}
	r := &recorder{dir: dir, seen: map[[sha256.Size]byte]*Image{}}
	err = trace(cmd, dir, r.record)
	return r.images, err
}

// Restore writes the image into an empty directory.
func (m *Image) Restore(dir string) (err error) {
	for _, name := range slices.Sorted(maps.Keys(m.files)) {
		if path := filepath.Join(dir, name); strings.HasSuffix(name, "/") {
			err = os.Mkdir(path, 0o700)
		} else {
			err = os.WriteFile(path, []byte(m.files[name].Value()), 0o600)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

type recorder struct {
	dir      string
	progress int
	previous tree                             // before the current operation
	synced   map[uint64]unique.Handle[string] // by inode, which survives a rename
	seen     map[[sha256.Size]byte]*Image
	images   []*Image
}

func (r *recorder) record(op operation) error {
	current, inodes, err := r.scan()
	if err != nil {
		return err
	}
	durable, synced := maps.Clone(current), map[uint64]unique.Handle[string]{}
	for name, inode := range inodes {
		content, known := r.synced[inode]
		if op == (operation{"sync", name}) {
			content = current[name]
		} else if !known {
			content = unique.Make("")
		}
		durable[name], synced[inode] = content, content
	}
	name := strings.TrimSpace(op.name + " " + op.file)
	if before, ok := r.previous[op.file]; ok && op.name == "write" {
		for _, content := range tear(before.Value(), current[op.file].Value()) {
			torn := maps.Clone(current)
			torn[op.file] = unique.Make(content)
			r.add("torn "+name, torn)
		}
	}
	r.add("kill after "+name, current)
	r.add("power loss after "+name, durable)
	r.previous, r.synced = current, synced
	return nil
}

// scan reads the directory and updates r.progress.
func (r *recorder) scan() (tree, map[string]uint64, error) {
	files, inodes := tree{}, map[string]uint64{}
	return files, inodes, filepath.Walk(r.dir, func(path string, info fs.FileInfo, err error) error {
		switch name := strings.TrimPrefix(path, r.dir+"/"); {
		case err != nil || path == r.dir:
		case info.IsDir():
			files[name+"/"] = unique.Make("")
		case name == progressFile:
			r.progress = int(info.Size())
		default:
			var b []byte
			b, err = os.ReadFile(path)
			files[name], inodes[name] = unique.Make(string(b)), info.Sys().(*syscall.Stat_t).Ino
		}
		return err
	})
}

func (r *recorder) add(name string, files tree) {
	key := sha256.Sum256(fmt.Append(nil, files)) // sorted paths, and the addresses of interned contents
	if r.seen[key] == nil {
		r.seen[key] = &Image{Name: name, files: files}
		r.images = append(r.images, r.seen[key])
	}
	r.seen[key].Progress = r.progress
}

// tear returns what a write that changed before to after leaves if one sector is lost.
func tear(before, after string) []string {
	before += strings.Repeat("\x00", len(after)-len(before))
	var torn []string
	for at := 0; at < len(after); at += sectorSize {
		if end := min(at+sectorSize, len(after)); before[at:end] != after[at:end] {
			torn = append(torn, after[:at]+before[at:end]+after[end:])
		}
	}
	if len(torn) < 2 {
		return nil
	}
	return []string{torn[0], torn[len(torn)/2], torn[len(torn)-1]}
}

// ErrUnsupported means that this system does not let a process trace its child.
var ErrUnsupported = errors.New("ptrace with PTRACE_GET_SYSCALL_INFO (Linux 5.3) is not available")

// operation is a system call that changes or syncs a file.
type operation struct {
	name string
	file string // empty for calls that take a path
}
