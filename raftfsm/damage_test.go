package raftfsm

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/cespare/xxhash/v2"
	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	"github.com/hashicorp/raft-wal/metadb"

	"coordd/internal/features"
	"coordd/internal/testing/short"
	"coordd/internal/testing/testwait"
	"coordd/raftfsm/internal/storage"
)

// wordsInFolder is how many words the list k of a test's folder has.
const wordsInFolder = 300

// wholeFolder makes the data folder of a node that has stopped: with two
// snapshots, a log that begins before the newer one, and entries after it.
func wholeFolder(t *testing.T, kind string) Config {
	t.Helper()
	cfg := testConfig(t, t.TempDir(), freeAddr(t))
	cfg.RaftLog, cfg.SnapshotEntries = kind, 150
	n := start(t, cfg)
	waitReady(t, n)
	for i := range wordsInFolder {
		propose(t, n, fmt.Sprintf("k word-%d", i))
		if i == 100 || i == 240 {
			if err := n.Group(1).Snapshot(); err != nil {
				t.Fatal(err)
			}
		}
	}
	testwait.Until(t, "the log was cut between two snapshots", func() bool {
		list, err := n.Group(1).replica.Snapshots.SnapshotStore.List()
		s := n.Group(1).Status()
		return err == nil && len(list) == 2 && s.FirstLog > 1 && s.FirstLog <= list[1].Index+1
	})
	n.stop()
	return cfg
}

// copyOf gives a case a folder of its own.
func copyOf(t *testing.T, cfg Config) Config {
	t.Helper()
	dir := t.TempDir()
	if err := copySparse(dir, cfg.Dir); err != nil {
		t.Fatal(err)
	}
	cfg.Dir = dir
	return cfg
}

// harm is something that happens to a data folder.
type harm struct {
	what  string
	kind  string // of log; "" is wal
	does  func(t *testing.T, dir string)
	says  string // in the refusal; "" means that the node starts with all its data
	newer bool   // the refusal is about a version
}

func one(t *testing.T, dir, pattern string) string {
	t.Helper()
	found, err := filepath.Glob(filepath.Join(dir, pattern))
	if err != nil || len(found) == 0 {
		t.Fatalf("no %s in %s: %v", pattern, dir, err)
	}
	return found[len(found)-1]
}

func remove(pattern string) func(*testing.T, string) {
	return func(t *testing.T, dir string) {
		if err := os.RemoveAll(one(t, dir, pattern)); err != nil {
			t.Fatal(err)
		}
	}
}

// edit rewrites a file in place.
func edit(pattern string, change func(b []byte) []byte) func(*testing.T, string) {
	return func(t *testing.T, dir string) {
		path := one(t, dir, pattern)
		b, err := os.ReadFile(path)
		if err == nil {
			err = os.WriteFile(path, change(b), 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}

func empty(pattern string) func(*testing.T, string) {
	return edit(pattern, func([]byte) []byte { return nil })
}

// begun makes a file one that a crash has left unfinished: it has not got its name yet.
func begun(pattern string) func(*testing.T, string) {
	return func(t *testing.T, dir string) {
		path := one(t, dir, pattern)
		if err := errors.Join(os.Remove(path), os.WriteFile(path+".tmp", make([]byte, 4*os.Getpagesize()), 0o600)); err != nil {
			t.Fatal(err)
		}
	}
}

func half(pattern string) func(*testing.T, string) {
	return edit(pattern, func(b []byte) []byte { return b[:len(b)/2] })
}

// flip changes a bit at an offset, from the end where that is negative.
func flip(pattern string, at int) func(*testing.T, string) {
	return edit(pattern, func(b []byte) []byte {
		b[(at+len(b))%len(b)] ^= 4
		return b
	})
}

// flipAfter changes a bit of the byte behind each occurrence of a text, or as
// many bytes before its end.
func flipAfter(pattern, text string, by int) func(*testing.T, string) {
	return edit(pattern, func(b []byte) []byte {
		for at := 0; ; {
			i := bytes.Index(b[at:], []byte(text))
			if i < 0 {
				return b
			}
			at += i + len(text)
			b[at+by] ^= 4
		}
	})
}

func both(a, b func(*testing.T, string)) func(*testing.T, string) {
	return func(t *testing.T, dir string) { a(t, dir); b(t, dir) }
}

// tornWrite puts the first part of a write behind the last one of the newest
// file of a log, as a crash leaves it.
func tornWrite(t *testing.T, dir string) {
	edit("group-1/log/*.wal", func(b []byte) []byte {
		at := len(bytes.TrimRight(b, "\x00"))
		at += -at & 7
		head := []byte{1, 0, 0, 0, 0, 4, 0, 0} // an entry of 1 KiB
		return append(append(append(b[:at:at], head...), "half an entry"...), make([]byte, 8192)...)
	})(t, dir)
}

// withStorage works on the files of group 1 as a running node would.
func withStorage(t *testing.T, dir, kind string, work func(*storage.Log, *storage.SnapshotStore)) {
	t.Helper()
	logs, snaps, err := storage.Open(filepath.Join(dir, "group-1"), storage.Config{
		Kind: kind, MustExist: true, Logger: hclog.NewNullLogger(), Fatal: func(err error) { t.Error(err) },
	})
	if err != nil {
		t.Fatal(err)
	}
	work(logs, snaps)
	if err := logs.Close(); err != nil {
		t.Fatal(err)
	}
}

var futureVersion = fmt.Sprintf("version %d, this binary supports %d", features.Latest+1, features.Latest)

// futureEntry adds an entry that only a newer program can read.
func futureEntry(t *testing.T, dir string) {
	withStorage(t, dir, storage.LogKind(filepath.Join(dir, "group-1", "log")), func(logs *storage.Log, _ *storage.SnapshotStore) {
		last, _ := logs.LastIndex()
		var l raft.Log
		if err := errors.Join(logs.GetLog(last, &l), logs.StoreLog(&raft.Log{
			Index: last + 1, Term: l.Term, Type: raft.LogCommand, Data: []byte{features.Latest + 1, 'b'},
		})); err != nil {
			t.Fatal(err)
		}
	})
}

// futureSnapshot adds a snapshot that only a newer program can read.
func futureSnapshot(t *testing.T, dir string) {
	withStorage(t, dir, "wal", func(logs *storage.Log, snaps *storage.SnapshotStore) {
		last, _ := logs.LastIndex()
		_, trans := raft.NewInmemTransport("")
		sink, err := snaps.Create(1, last, 9, raft.Configuration{}, 1, trans)
		if err != nil {
			t.Fatal(err)
		}
		_, err = sink.Write([]byte{0, 0, 0, 1, storage.SnapshotVersion + 1})
		if err = errors.Join(err, sink.Close()); err != nil {
			t.Fatal(err)
		}
	})
}

// futureNode is of another format, with another checksum.
func futureNode(t *testing.T, dir string) {
	edit(storage.NodeFileName, func(b []byte) []byte {
		sum := []byte(`"checksum": "`)
		b = bytes.Replace(b, []byte(`"format": 2`), []byte(`"format": 4`), 1)
		return bytes.Replace(b, sum, append(sum, '0'), 1)
	})(t, dir)
}

func futureWatermark(t *testing.T, dir string) {
	edit("group-1/watermark", func(b []byte) []byte {
		binary.BigEndian.PutUint64(b, 2)
		return binary.BigEndian.AppendUint64(b[:16], xxhash.Sum64(b[:16]))
	})(t, dir)
}

const (
	logFile  = "group-1/log/*.wal"
	walMeta  = "group-1/log/" + metadb.FileName
	boltLog  = "group-1/log/log.db"
	stableDB = "stable/stable.db"
	newest   = "group-1/snapshots/*"
)

func olderSnapshot(does func(pattern string) func(*testing.T, string), file string) func(*testing.T, string) {
	return func(t *testing.T, dir string) {
		all, _ := filepath.Glob(filepath.Join(dir, newest))
		does(filepath.Join(strings.TrimPrefix(all[0], dir), file))(t, dir)
	}
}

func flipMiddle(pattern string) func(*testing.T, string) {
	return edit(pattern, func(b []byte) []byte { b[len(b)/2] ^= 4; return b })
}

// freeList breaks the list of free pages of a bbolt file in one of several ways.
func freeList(pattern string, way int) func(*testing.T, string) {
	return edit(pattern, func(b []byte) []byte {
		size := os.Getpagesize()
		const boltMetaRoot, boltMetaList, boltMetaTx = 16, 32, 48 // offsets in a meta page, after its header
		const boltPageFlags, boltPageCount, boltPageHead = 8, 10, 16
		meta := b[boltPageHead:]
		if binary.NativeEndian.Uint64(meta[size+boltMetaTx:]) > binary.NativeEndian.Uint64(meta[boltMetaTx:]) {
			meta = meta[size:]
		}
		list := b[binary.NativeEndian.Uint64(meta[boltMetaList:])*uint64(size):]
		first, count := list[boltPageHead:], list[boltPageCount:]
		switch way {
		case 0:
			binary.NativeEndian.PutUint64(first, binary.NativeEndian.Uint64(meta[boltMetaRoot:]))
		case 1:
			binary.NativeEndian.PutUint16(count, binary.NativeEndian.Uint16(count)-1)
		case 2:
			binary.NativeEndian.PutUint64(first, 1<<20)
		case 3:
			list[boltPageFlags] ^= 4
		}
		return b
	})
}

var harms = []harm{
	{what: "nothing", does: func(*testing.T, string) {}},
	{what: "nothing", kind: "bolt", does: func(*testing.T, string) {}},

	{what: "node.json missing", does: remove("node.json"), says: "node.json is damaged: it is missing"},
	{what: "node.json empty", does: empty("node.json"), says: "node.json is damaged: it cannot be read"},
	{what: "node.json torn", does: half("node.json"), says: "node.json is damaged: it cannot be read"},
	{what: "node.json with a bit flipped", does: flipAfter("node.json", `"id": "`, 3), says: "node.json is damaged: it does not match its checksum"},
	{what: "node.json with a bit of its format flipped", does: edit("node.json", func(b []byte) []byte {
		return bytes.Replace(b, []byte(`"format": 2`), []byte(`"format": 6`), 1)
	}), says: "node.json is damaged: its format 6 does not match its checksum, and 2 does"},
	{what: "node.json from the future", does: futureNode, says: "the directory has format 4, this binary supports 2 and 3", newer: true},

	{what: "votes missing", does: remove(stableDB), says: "stable.db is damaged: it is missing"},
	{what: "votes empty", does: empty(stableDB), says: "stable.db is damaged"},
	{what: "votes torn", does: half(stableDB), says: "stable.db is damaged"},
	{what: "a term with a bit flipped", does: flipAfter(stableDB, "group-1/CurrentTerm", 7), says: "CurrentTerm of group 1 does not match its checksum"},
	{what: "a vote with a bit flipped", does: flipAfter(stableDB, "group-1/LastVoteTerm", 7), says: "LastVoteTerm of group 1 does not match its checksum"},
	{what: "the name of a term with a bit flipped", does: flipAfter(stableDB, "group-1/CurrentTer", 0), says: "terms and votes were lost"},
	{what: "votes with a bit of head 0 flipped", does: flip(stableDB, 16+40), says: "the checksum of meta page 0 does not match"},
	{what: "votes with a bit of head 1 flipped", does: flip(stableDB, os.Getpagesize()+16+40), says: "the checksum of meta page 1 does not match"},

	{what: "votes with a free page that is in use", does: freeList(stableDB, 0), says: "its freelist contains page"},
	{what: "votes with a free page forgotten", does: freeList(stableDB, 1), says: "is neither in use nor on the freelist"},
	{what: "votes with a free page beyond the end", does: freeList(stableDB, 2), says: "its freelist contains page"},
	{what: "votes with the kind of the freelist flipped", does: freeList(stableDB, 3), says: "is not the freelist"},

	{what: "a write torn by a crash", does: tornWrite},
	{what: "log with a bit of an entry flipped", does: flipAfter(logFile, "k word-299", -2), says: "group-1/log is damaged"},
	{what: "log with a bit of an early entry flipped", does: flipAfter(logFile, "k word-255", -2), says: "does not match its checksum"},
	{what: "log with a bit of a frame's head flipped", does: edit(logFile, func(b []byte) []byte {
		at := bytes.Index(b, []byte("k word-280"))
		b[at-at&7-64] ^= 4
		return b
	}), says: "group-1/log is damaged"},
	{what: "log's newest file missing", does: remove(logFile), says: "its end was lost"},
	{what: "log's newest file empty", does: empty(logFile), says: "its end was lost"},
	{what: "log's newest file cut in the middle", does: edit(logFile, func(b []byte) []byte {
		return b[:bytes.Index(b, []byte("k word-290"))]
	}), says: "its end was lost"},
	{what: "log's list of files missing", does: remove(walMeta), says: "it is missing, so the log is lost"},
	{what: "log's list of files empty", does: empty(walMeta), says: walMeta + " is damaged"},
	{what: "log's list of files torn", does: half(walMeta), says: "group-1/log"},
	{what: "log's list of files with a bit flipped", does: flip(walMeta, 16+40), says: "the checksum of meta page 0"},
	{what: "log's list of files with a bit of a kind flipped", does: flipAfter(walMeta, `"Codec":`, 0), says: "group-1/log is damaged"},
	{what: "log's list of files with a free page that is in use", does: freeList(walMeta, 0), says: "its freelist contains page"},
	{what: "log's directory missing", does: remove("group-1/log"), says: "it is missing, so the log is lost"},
	{what: "group's directory missing", does: remove("group-1"), says: "it is missing, so the log is lost"},
	{what: "an entry from the future", does: futureEntry, says: "has " + futureVersion, newer: true},

	{what: "log with a bit of an entry flipped", kind: "bolt", does: flipAfter(boltLog, "k word-255", -2), says: "does not match its checksum"},
	{what: "log with a bit of its head flipped", kind: "bolt", does: flip(boltLog, 16+40), says: "the checksum of meta page 0"},
	{what: "log missing", kind: "bolt", does: remove(boltLog), says: "it is missing, so the log is lost"},
	{what: "log empty", kind: "bolt", does: empty(boltLog), says: "log.db is damaged"},
	{what: "log torn", kind: "bolt", does: half(boltLog), says: "is damaged"},
	{what: "an entry from the future", kind: "bolt", does: futureEntry, says: "has " + futureVersion, newer: true},

	{what: "newest snapshot with a bit flipped", does: flip(newest+"/state.bin", -20)},
	{what: "newest snapshot empty", does: empty(newest + "/state.bin")},
	{what: "newest snapshot torn", does: half(newest + "/state.bin")},
	{what: "newest snapshot without a description", does: remove(newest + "/meta.json")},
	{what: "newest snapshot with an empty description", does: empty(newest + "/meta.json")},
	{what: "newest snapshot without a checksum", does: edit(newest+"/meta.json", func(b []byte) []byte {
		return bytes.Replace(b, []byte(`"CRC"`), []byte(`"CRD"`), 1)
	})},
	{what: "newest snapshot with a bit of a member's name flipped", does: flipAfter(newest+"/meta.json", `"ID":"`, 3)},
	{what: "newest snapshot without its description's checksum", does: remove(newest + "/meta.sum")},
	{what: "newest snapshot missing", does: remove(newest)},
	{what: "newest snapshot with a bit flipped", kind: "bolt", does: flip(newest+"/state.bin", -20)},
	{what: "older snapshot with a bit flipped", does: olderSnapshot(flipMiddle, "state.bin")},
	{what: "both snapshots with a bit flipped", does: both(flip(newest+"/state.bin", -20), olderSnapshot(flipMiddle, "state.bin")), says: "CRC mismatch"},
	{what: "both snapshots with a bit of a member's address flipped", does: both(flipAfter(newest+"/meta.json", `"Address":"`, 3), olderSnapshot(func(pattern string) func(*testing.T, string) { return flipAfter(pattern, `"Address":"`, 3) }, "meta.json")), says: "its metadata does not match its checksum"},
	{what: "both snapshots without a description", does: both(remove(newest+"/meta.json"), olderSnapshot(remove, "meta.json")), says: "its metadata cannot be read"},
	{what: "all snapshots missing", does: remove("group-1/snapshots"), says: "no snapshot covers the entries before it"},
	{what: "a snapshot from the future", does: futureSnapshot, says: "a snapshot of " + futureVersion, newer: true},

	{what: "watermark missing", does: remove("group-1/watermark"), says: "watermark is damaged: it is missing"},
	{what: "watermark empty", does: empty("group-1/watermark"), says: "watermark is damaged: it does not match its checksum"},
	{what: "watermark with a bit flipped", does: flip("group-1/watermark", 12), says: "watermark is damaged: it does not match its checksum"},
	{what: "watermark from the future", does: futureWatermark, says: "version 2, this binary supports 1", newer: true},
}

// onEachHarm runs f on a folder to which each harm was done.
func onEachHarm(t *testing.T, f func(t *testing.T, h harm, cfg Config)) {
	folders := map[string]Config{"wal": wholeFolder(t, "wal"), "bolt": wholeFolder(t, "bolt")}
	for _, h := range harms {
		if h.kind == "" {
			h.kind = "wal"
		}
		t.Run(h.kind+" "+h.what, func(t *testing.T) {
			cfg := copyOf(t, folders[h.kind])
			h.does(t, cfg.Dir)
			f(t, h, cfg)
		})
	}
}

// TestDamage: whatever happens to the files of a node, it starts with all that
// it had acknowledged, or it does not start and says what is broken, where, and
// what to do.
func TestDamage(t *testing.T) {
	t.Parallel()
	onEachHarm(t, func(t *testing.T, h harm, cfg Config) {
		n, err := tryStart(t, cfg)
		if h.says == "" {
			if err != nil {
				t.Fatalf("does not start: %v", err)
			}
			if got := read(t, n, "k"); len(got) != wordsInFolder {
				t.Errorf("has %d words of %d", len(got), wordsInFolder)
			}
			return
		}
		requireDamage(t, err, h, cfg.Dir)
	})
}

func requireDamage(t *testing.T, err error, h harm, dir string) {
	t.Helper()
	if err == nil {
		t.Fatal("starts")
	}
	var broken *DamageError
	var newer *VersionError
	switch {
	case h.newer && !errors.As(err, &newer), !h.newer && !errors.As(err, &broken):
		t.Errorf("refuses with another error: %v", err)
	case !strings.Contains(err.Error(), h.says):
		t.Errorf("says nothing of %q: %v", h.says, err)
	case !strings.Contains(err.Error(), dir):
		t.Errorf("does not say which directory: %v", err)
	case strings.Contains(err.Error(), "\n"):
		t.Errorf("says it in several lines: %v", err)
	}
}

// TestAFirstStartMayBeCutShort: a crash while the files of a new folder are
// made leaves one that starts.
func TestAFirstStartMayBeCutShort(t *testing.T) {
	nothing := map[uint32]uint64{}
	for _, c := range []struct {
		what  string
		kind  string
		terms map[uint32]uint64 // what the stable store has got; nil: it is not there
		does  func(*testing.T, string)
	}{
		{"before the votes", "wal", nil, both(remove("group-0"), remove("group-1"))},
		{"while votes were begun", "wal", nothing, both(begun(stableDB), both(remove("group-0"), remove("group-1")))},
		{"before the groups", "wal", nothing, both(remove("group-0"), remove("group-1"))},
		{"before the second group", "wal", map[uint32]uint64{0: 2}, remove("group-1")},
		{"before the second log", "wal", map[uint32]uint64{0: 2}, remove("group-1/log")},
		{"while the second log was begun", "bolt", map[uint32]uint64{0: 2}, begun(boltLog)},
		{"before the first entry", "wal", map[uint32]uint64{0: 2, 1: 1}, remove("group-1/log")},
		{"before the first entry", "bolt", map[uint32]uint64{0: 2, 1: 1}, remove("group-1/log")},
	} {
		t.Run(c.kind+" "+c.what, func(t *testing.T) {
			cfg := testConfig(t, t.TempDir(), freeAddr(t))
			cfg.RaftLog = c.kind
			n := start(t, cfg)
			waitReady(t, n)
			n.stop()
			cutShort(t, cfg.Dir, c.terms)
			c.does(t, cfg.Dir)
			propose(t, start(t, cfg), "k w")
		})
	}
}

// resetWatermark makes group 1 one that is not known to have had entries.
func resetWatermark(t *testing.T, dir string) {
	t.Helper()
	mark := []byte{7: 1, 15: 0} // version 1, index 0
	mark = binary.BigEndian.AppendUint64(mark, xxhash.Sum64(mark))
	if err := os.WriteFile(filepath.Join(dir, "group-1", "watermark"), mark, 0o600); err != nil {
		t.Fatal(err)
	}
}

// cutShort makes a folder one whose groups have never been opened to the end,
// and of which group 1 has got no entry.
func cutShort(t *testing.T, dir string, terms map[uint32]uint64) {
	t.Helper()
	f := storage.Dir{Path: dir}
	resetWatermark(t, dir)
	err := errors.Join(f.Load(), os.RemoveAll(filepath.Join(dir, "stable")))
	if err == nil {
		err = f.Update(func(n *storage.NodeFile) { n.Founded = false })
	}
	if err != nil {
		t.Fatal(err)
	}
	if terms == nil {
		return
	}
	store, err := storage.OpenStable(dir, false)
	if err != nil {
		t.Fatal(err)
	}
	for group, term := range terms {
		err = errors.Join(err, store.Group(group, func(err error) { t.Error(err) }).SetUint64(keyTerm, term))
	}
	if err = errors.Join(err, store.Close()); err != nil {
		t.Fatal(err)
	}
}

// TestARemovalMayBeCutShort: a crash while an old snapshot is removed leaves a part
// of it. Nothing is damaged, and the next start removes the rest.
func TestARemovalMayBeCutShort(t *testing.T) {
	short.Skip(t)
	whole := wholeFolder(t, "wal")
	for _, file := range []string{"meta.json", "state.bin"} {
		t.Run(file, func(t *testing.T) {
			cfg := copyOf(t, whole)
			olderSnapshot(remove, file)(t, cfg.Dir)
			found, err := Check(cfg.Dir, func(uint32, int) Machine { return newToy() })
			if err != nil || !Healthy(found) {
				t.Errorf("check finds %v, %v", found, err)
			}
			n := start(t, cfg)
			if got := len(read(t, n, "k")); got != wordsInFolder {
				t.Errorf("%d words", got)
			}
			if left, _ := filepath.Glob(filepath.Join(cfg.Dir, newest)); len(left) != 1 {
				t.Errorf("snapshots: %v", left)
			}
		})
	}
}

// TestALogThatEndsBeforeTheSnapshotIsRemoved: a crash between the two steps of
// taking a snapshot from the leader leaves both, and raft-wal would not take
// the entry after the snapshot.
func TestALogThatEndsBeforeTheSnapshotIsRemoved(t *testing.T) {
	cfg := wholeFolder(t, "wal")
	withStorage(t, cfg.Dir, "wal", func(logs *storage.Log, snaps *storage.SnapshotStore) {
		found, err := snaps.Scan()
		if err != nil {
			t.Fatal(err)
		}
		meta, state, err := snaps.Open(found[0].ID)
		if err != nil {
			t.Fatal(err)
		}
		defer state.Close()
		last, _ := logs.LastIndex()
		_, trans := raft.NewInmemTransport("")
		sink, err := snaps.Create(1, last+50, meta.Term, meta.Configuration, meta.ConfigurationIndex, trans)
		if err != nil {
			t.Fatal(err)
		}
		_, err = io.Copy(sink, state)
		if err = errors.Join(err, sink.Close()); err != nil {
			t.Fatal(err)
		}
	})
	n := start(t, cfg)
	propose(t, n, "k after")
	if got := read(t, n, "k"); len(got) != 242 || got[241] != "after" { // what the snapshot holds, and one
		t.Errorf("%d words", len(got))
	}
}
