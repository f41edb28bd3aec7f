package fsm

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"time"

	"github.com/hashicorp/raft"

	"coordd/internal/features"
	"coordd/internal/varint"
	"coordd/raftfsm/internal/entry"
	"coordd/raftfsm/internal/storage"
)

// A snapshot is the length of a header, the header, and the machine's state. The header starts
// with the group's feature version, which is also its format. Version 2 adds the wall offset.
// From version 4 on it ends with the skipped time, unless that is 0.

// Backlog describes what has been applied since the last snapshot began.
type Backlog struct {
	Entries, Bytes int64
	Work           time.Duration // spent applying them
	StateBytes     int64         // size of the last snapshot
	LoadTime       time.Duration // of that snapshot; estimated unless this process has loaded it
	UnsavedBytes   int64         // of earlier entries that only a running or failed snapshot covers
}

// Backlog returns the current Backlog.
func (f *FSM) Backlog() Backlog {
	return Backlog{
		Entries: f.entries.Load(), Bytes: f.bytes.Load(), Work: time.Duration(f.work.Load()),
		StateBytes: f.stateBytes.Load(), LoadTime: time.Duration(f.loadTime.Load()), UnsavedBytes: f.unsaved.Load(),
	}
}

// SnapshotSaved must be called when a snapshot is on disk.
func (f *FSM) SnapshotSaved() { f.unsaved.Store(0) }

// snapshot is written while entries are applied.
type snapshot struct {
	Frozen
	header []byte
	fsm    *FSM
}

// Snapshot implements raft.FSM. Its cost does not depend on the size of the state.
func (f *FSM) Snapshot() (raft.FSMSnapshot, error) {
	f.entries.Store(0)
	f.unsaved.Add(f.bytes.Swap(0))
	f.work.Store(0)
	chain := f.Hashes().Latest
	h := []byte{byte(f.FeatureVersion())}
	if f.FeatureVersion() >= features.V2 {
		h = binary.AppendUvarint(h, uint64(f.FeatureVersion()))
		h = binary.AppendUvarint(h, uint64(f.WallOffset()))
	}
	h = binary.AppendUvarint(h, uint64(f.LogTime()))
	h = binary.AppendUvarint(h, f.Applied())
	h = binary.AppendUvarint(h, chain.Index)
	h = binary.BigEndian.AppendUint64(h, chain.Hash)
	h = f.windows.Append(h)
	if f.Skipped() != 0 {
		h = binary.AppendUvarint(h, uint64(f.Skipped()))
	}
	return &snapshot{f.Machine.Freeze(), h, f}, nil
}

// Persist implements raft.FSMSnapshot. Raft closes or cancels the sink.
func (s *snapshot) Persist(sink raft.SnapshotSink) error {
	w := storage.NewSnapshotWriter(sink, s.fsm.bytes.Load)
	defer w.Close()
	size, err := headerSize(uint64(len(s.header)))
	if err != nil {
		return err
	}
	for _, b := range [][]byte{size, s.header} {
		if _, err := w.Write(b); err != nil {
			return err
		}
	}
	write := s.WriteTo
	if d, ok := s.Frozen.(drainer); ok {
		write = d.DrainTo
	}
	began, timed := time.Now(), &timedWriter{w: w}
	n, err := write(timed)
	if err == nil {
		s.fsm.stateBytes.Store(n)
		s.fsm.loadTime.Store(int64(loadFactor * (time.Since(began) - timed.spent)))
	}
	return err
}

// loadFactor is a low estimate of how much longer it takes to load a state than to encode it.
const loadFactor = 4

// timedWriter adds up the time that its writes take.
type timedWriter struct {
	w     io.Writer
	spent time.Duration
}

// Write implements io.Writer.
func (t *timedWriter) Write(b []byte) (int, error) {
	began := time.Now()
	n, err := t.w.Write(b)
	t.spent += time.Since(began)
	return n, err
}

func headerSize(n uint64) ([]byte, error) {
	if n > math.MaxUint32 {
		return nil, fmt.Errorf("unacknowledged replies make the snapshot header %d bytes long, which exceeds the 4 GiB limit", n)
	}
	return binary.BigEndian.AppendUint32(nil, uint32(n)), nil
}

type header struct {
	feature, applied    uint64
	logTime, wallOffset int64
	skipped             int64
	chain               Checkpoint
	windows             entry.Windows
}

func readHeader(src io.Reader) (h header, err error) {
	var size [4]byte
	if _, err := io.ReadFull(src, size[:]); err != nil {
		return h, err
	}
	b, err := io.ReadAll(io.LimitReader(src, int64(binary.BigEndian.Uint32(size[:]))))
	if err != nil {
		return h, err
	}
	if len(b) == 0 || b[0] == 0 || b[0] > storage.SnapshotVersion {
		return h, errors.New("unsupported version")
	}
	r := varint.Reader{Rest: b[1:]}
	if h.feature = features.V1; b[0] > 1 {
		h.feature, h.wallOffset = r.Uint(), int64(r.Uint())
	}
	if h.feature > features.Latest {
		return h, fmt.Errorf("feature version %d, this binary supports %d", h.feature, features.Latest)
	}
	h.logTime, h.applied, h.chain.Index = int64(r.Uint()), r.Uint(), r.Uint()
	if hash := r.Next(8); r.Err == nil {
		h.chain.Hash = binary.BigEndian.Uint64(hash)
	}
	h.windows = entry.ReadWindows(&r)
	if r.More() {
		h.skipped = int64(r.Uint())
	}
	return h, r.Err
}

// Restore implements raft.FSM.
func (f *FSM) Restore(src io.ReadCloser) error {
	defer src.Close()
	h, err := readHeader(src)
	if err != nil {
		return fmt.Errorf("snapshot header: %w", err)
	}
	began, state := time.Now(), &io.LimitedReader{R: src, N: math.MaxInt64}
	if err := f.Machine.Restore(state); err != nil {
		return fmt.Errorf("snapshot state: %w", err)
	}
	f.stateBytes.Store(math.MaxInt64 - state.N)
	f.loadTime.Store(int64(time.Since(began)))
	f.entries.Store(0)
	f.bytes.Store(0)
	f.work.Store(0)
	f.windows = h.windows
	f.listOrigins()
	f.feature.Store(int64(h.feature))
	f.wallOffset.Store(h.wallOffset)
	f.skipped.Store(h.skipped)
	f.setLogTime(h.logTime)
	f.machineTime.Store(h.logTime)
	f.hashes.add(h.chain, true)
	f.applied.set(h.applied)
	f.hooks.Restored(h.windows)
	return nil
}
