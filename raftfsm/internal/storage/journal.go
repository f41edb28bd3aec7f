package storage

import (
	"encoding/binary"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"coordd/internal/wait"
)

// JournalDir is the subdirectory of a data directory that holds the Journal.
const JournalDir = "journal"

const (
	checkpointDelay = 5 * time.Second // from a record until a checkpoint
	checkpointBytes = 4 << 20         // of buffered entries start a checkpoint at once
	maxBufferBytes  = 16 << 20        // beyond this, appends bypass the journal
	maxRecordBytes  = 256 << 10       // larger appends bypass it: writing twice would cost more than a sync
	entryOverhead   = 256             // memory of a buffered entry besides its data
)

// Journal is a write-ahead log that the groups of a node share, so that one sync commits the
// appends of all. Each group buffers its journaled entries in memory. A checkpoint writes them
// to the groups' own logs and then trims the journal.
//
// A record holds one entry of a group, or resets the group: its earlier records no longer
// count. A group is reset before its log loses a suffix and when it closes, so the records that
// count always extend its own log, and recovery need not merge anything.
type Journal struct {
	dir string
	cfg Config

	enabled  atomic.Bool
	buffered atomic.Int64 // bytes in the groups' buffers
	dirty    wait.Signal  // records were written
	full     wait.Signal  // buffered has reached checkpointBytes

	writing sync.Mutex // held during a write; guards log, last and err
	log     *Log       // nil until it is created
	last    uint64
	err     error // of a failed write; no other follows

	mu        sync.Mutex // guards all below
	next      *journalBatch
	groups    map[uint32]*journaledLog
	unclaimed map[uint32][]*raft.Log // recovered entries of groups that are not open
}

// journalBatch is the records that share a sync.
type journalBatch struct {
	records []*raft.Log
	done    chan struct{}
	err     error
}

// OpenJournal reads the journal of a data directory if c.MustExist is set, and otherwise returns
// one that Enable creates. With an error it still returns what could be read. It must be closed.
func OpenJournal(dataDir string, c Config) (*Journal, error) {
	j := &Journal{
		dir: filepath.Join(dataDir, JournalDir), cfg: c,
		dirty: wait.NewSignal(), full: wait.NewSignal(),
		groups: map[uint32]*journaledLog{}, unclaimed: map[uint32][]*raft.Log{},
	}
	if !c.MustExist {
		return j, nil
	}
	var err error
	if j.log, err = openLogDir(j.dir, c); err != nil {
		return j, err
	}
	return j, CatchPanic(j.log.dir, j.recover)
}

// A record is the entry under an index of the journal, with a header ahead of its Extensions:
// the group, and the entry's own index or 0 for a reset.
const recordHeader = 4 + 8

func newRecord(group uint32, entry *raft.Log) *raft.Log {
	r := *entry
	r.Extensions = binary.BigEndian.AppendUint32(make([]byte, 0, recordHeader+len(entry.Extensions)), group)
	r.Extensions = append(binary.BigEndian.AppendUint64(r.Extensions, entry.Index), entry.Extensions...)
	return &r
}

func (j *Journal) recover() error {
	first, err := j.log.FirstIndex()
	if err == nil {
		j.last, err = j.log.LastIndex()
	}
	if err != nil {
		return err
	}
	for i := max(first, 1); i <= j.last; i++ {
		r := new(raft.Log)
		err := j.log.ReadFromDisk(i, r)
		if errors.Is(err, raft.ErrLogNotFound) || err == nil && len(r.Extensions) < recordHeader {
			err = Damaged(j.log.dir, "record %d is missing or malformed", i)
		}
		if err != nil {
			return err
		}
		group := binary.BigEndian.Uint32(r.Extensions)
		r.Index, r.Extensions = binary.BigEndian.Uint64(r.Extensions[4:]), r.Extensions[recordHeader:]
		if r.Index == 0 {
			delete(j.unclaimed, group)
		} else {
			j.unclaimed[group] = append(j.unclaimed[group], r)
		}
	}
	if had := j.log.Watermark(); had > j.last {
		return Damaged(j.log.dir, "it ends with record %d, but record %d had been written: its end was lost", j.last, had)
	}
	return nil
}

// DropUnclaimed resets the groups that have records and were not opened, so that a new replica
// cannot inherit them. It must be called once all hosted groups are open, before Run.
func (j *Journal) DropUnclaimed() (err error) {
	j.mu.Lock()
	unclaimed := j.unclaimed
	j.unclaimed = nil
	j.mu.Unlock()
	for group := range unclaimed {
		err = errors.Join(err, j.reset(group))
	}
	return err
}

// Enable sends appends through the journal from now on. If it has to create the journal, it
// calls record first, which must durably mark the data directory as having one.
func (j *Journal) Enable(record func() error) error {
	j.writing.Lock()
	defer j.writing.Unlock()
	if j.log == nil {
		if err := os.RemoveAll(j.dir); err != nil { // an interrupted attempt
			return err
		}
		log, err := openLogDir(j.dir, j.cfg)
		if err != nil {
			return err
		}
		if err := syncNewDirs(j.dir); err != nil {
			return errors.Join(err, log.Close())
		}
		j.log = log // from here on node.json may require the files
	}
	if err := record(); err != nil {
		return err
	}
	j.enabled.Store(true)
	return nil
}

// accepts reports whether an append of so many bytes should go through the journal.
func (j *Journal) accepts(bytes int) bool {
	return j.enabled.Load() && bytes <= maxRecordBytes && j.buffered.Load() < maxBufferBytes
}

func (j *Journal) reset(group uint32) error { return j.append(group, []*raft.Log{{}}) }

// append returns once a group's entries are durable. The first caller of a batch writes it.
func (j *Journal) append(group uint32, entries []*raft.Log) error {
	j.mu.Lock()
	b, first := j.next, j.next == nil
	if first {
		b = &journalBatch{done: make(chan struct{})}
		j.next = b
	}
	for _, e := range entries {
		b.records = append(b.records, newRecord(group, e))
	}
	j.mu.Unlock()
	if first {
		j.commit(b)
	}
	<-b.done
	return b.err
}

func (j *Journal) commit(b *journalBatch) {
	defer close(b.done)
	j.writing.Lock()
	defer j.writing.Unlock()
	runtime.Gosched() // lets the groups that are ready to run join the batch
	j.mu.Lock()
	j.next = nil
	j.mu.Unlock()
	for i, r := range b.records {
		r.Index = j.last + uint64(i) + 1
	}
	if j.err == nil {
		j.err = j.log.write(b.records)
	}
	if b.err = j.err; b.err != nil {
		return
	}
	j.last += uint64(len(b.records))
	j.dirty.Notify()
	if j.buffered.Load() >= checkpointBytes {
		j.full.Notify()
	}
}

// Run takes checkpoints until stop is closed.
func (j *Journal) Run(stop <-chan struct{}) {
	for {
		select {
		case <-stop:
			return
		case <-time.After(checkpointDelay):
		case <-j.full:
		}
		_ = j.Checkpoint() // Config.Fatal has been told, or the disk is full and the next one retries
		select {
		case <-stop:
			return
		case <-j.dirty:
		}
	}
}

// Checkpoint writes the buffered entries to the groups' own logs and trims the journal.
func (j *Journal) Checkpoint() error {
	j.writing.Lock()
	log, last := j.log, j.last
	j.writing.Unlock()
	if last == 0 {
		return nil
	}
	j.mu.Lock()
	groups := slices.Collect(maps.Values(j.groups))
	j.mu.Unlock()
	for _, g := range groups { // in turn, to leave the disk to the journal
		if err := g.flush(); err != nil {
			return err
		}
	}
	select {
	case <-j.full: // signaled before the buffers were emptied
	default:
	}
	first, err := log.FirstIndex()
	if err != nil || first >= last {
		return err
	}
	return log.DeleteRange(first, last-1) // an empty log would cost a new segment
}

// Close implements io.Closer. The groups' logs must be closed first.
func (j *Journal) Close() error {
	if j.log == nil {
		return nil
	}
	return j.log.Close()
}

// running reports whether DropUnclaimed has been called.
func (j *Journal) running() bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.unclaimed == nil
}
