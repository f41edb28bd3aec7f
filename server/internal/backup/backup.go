// Package backup takes backups and RDB exports of a running cluster, and reads backup files.
//
// Both start from one frozen view per group, on this node or at the group's leader, and are paced
// while the node serves clients. Package offline restores a backup.
//
// A file is "COORDDBK", the format version (1), and frames. A frame is the length of its payload
// (at most 1 MiB), the payload, and the CRC-32C of the file so far without earlier checksums. These
// numbers have 32 bits and are big endian. The first payload is the Header as JSON and the last is
// empty. Those in between form a zstd stream of the groups' store snapshots, in order. If
// Header.Registry is set, a line of JSON with the registry's users and settings precedes them.
package backup

import (
	"encoding/json"
	"io"
	"os"
	"time"

	"github.com/klauspost/compress/zstd"

	"coordd/internal/atomicfile"
	"coordd/ring"
)

// Header describes a backup.
type Header struct {
	Created        time.Time `json:"created"` // it holds every write acknowledged before
	Cluster        string    `json:"cluster"`
	Node           string    `json:"node"`
	Version        string    `json:"version"` // of coordd
	FeatureVersion int       `json:"feature_version"`
	AuthRequired   bool      `json:"auth_required"` // clients of the node had to log in
	Keys           int       `json:"keys"`
	Groups         []Group   `json:"groups"`
	// Registry is false if the first group holds the users and settings.
	Registry bool `json:"registry,omitempty"`
	// Resharded means that the groups record their slots, and may be in the middle of a move.
	Resharded bool `json:"resharded,omitempty"`
}

// Group describes one data group of a backup.
type Group struct {
	ID    int         `json:"id"`
	Index uint64      `json:"index"` // of the last log entry
	Keys  int         `json:"keys"`
	Slots [][2]uint16 `json:"slots"` // inclusive ranges
}

// Slots returns the slot ranges of a group.
func Slots(r ring.Ring, group int) (slots [][2]uint16) {
	for _, owned := range r.Ranges() {
		if owned.Group == group {
			slots = append(slots, [2]uint16{owned.From, owned.To})
		}
	}
	return slots
}

// window is the zstd window size, which bounds the memory of writers and readers.
const window = 1 << 20

// Write writes a backup, and fails if it cannot be read back. snapshots writes the snapshot of each
// group in the header.
func Write(w io.Writer, h Header, registry map[string]string, snapshots func(io.Writer) error) error {
	return writeVerified(w, func(w io.Writer) error { return encode(w, h, registry, snapshots) })
}

func encode(w io.Writer, h Header, registry map[string]string, snapshots func(io.Writer) error) error {
	h.Registry = registry != nil
	header, err := json.Marshal(h)
	if err != nil {
		return err
	}
	frames := newFrameWriter(w)
	if err := frames.frame(header); err != nil {
		return err
	}
	// Without goroutines, so that the caller can pace all of the work.
	z, err := zstd.NewWriter(frames, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderConcurrency(1),
		zstd.WithWindowSize(window), zstd.WithEncoderCRC(false))
	if err != nil {
		return err
	}
	if h.Registry {
		if err := json.NewEncoder(z).Encode(registry); err != nil {
			return err
		}
	}
	if err := snapshots(z); err != nil {
		return err
	}
	if err := z.Close(); err != nil {
		return err
	}
	return frames.frame(nil)
}

// WriteFile creates or replaces a file atomically with what write produces.
func WriteFile(path string, write func(io.Writer) error) error {
	return atomicfile.Write(path, func(f *os.File) error { return write(&syncingWriter{file: f}) })
}

// syncEvery limits unsynced bytes. One large flush would stall a Raft log on the same disk.
const syncEvery = 2 << 20

type syncingWriter struct {
	file     *os.File
	unsynced int
}

// Write implements io.Writer.
func (w *syncingWriter) Write(p []byte) (int, error) {
	n, err := w.file.Write(p)
	if w.unsynced += n; err == nil && w.unsynced >= syncEvery {
		w.unsynced, err = 0, w.file.Sync()
	}
	return n, err
}
