package storage

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft-wal/metadb"
	"go.etcd.io/bbolt"
	"golang.org/x/sys/unix"

	"coordd/internal/atomicfile"
)

// Config configures a group's storage.
type Config struct {
	Kind      string // log backend: "wal" or "bolt"
	MustExist bool   // missing files are damage
	ReadOnly  bool   // no file is written or synced; it requires MustExist
	Logger    hclog.Logger
	Fatal     func(error) // called when a write fails or hangs, or an entry is corrupt

	SnapshotEntries uint64 // entries between snapshots; scales how many are retained for a follower

	Journal *Journal // may be nil
	Group   uint32   // the group's ID in Journal

	Descriptors *Descriptors // may be nil
}

// Open opens a group's log and snapshots.
func Open(dir string, c Config) (*Log, *SnapshotStore, error) {
	logs, err := openLogDir(dir, c)
	if err != nil {
		return nil, nil, err
	}
	var snaps *SnapshotStore
	if c.ReadOnly {
		snaps = InspectSnapshots(dir)
	} else {
		snaps, err = openSnapshots(dir, logs.mark, c.Logger)
	}
	if err == nil && !c.MustExist {
		err = syncNewDirs(dir)
	}
	if err == nil && c.Journal != nil {
		err = c.Journal.attach(c.Group, logs)
	}
	if err != nil {
		return nil, nil, errors.Join(err, logs.Close())
	}
	snaps.log = logs.location
	logs.retention, logs.maxRetained = &snaps.retention, maxRetainedIntervals*c.SnapshotEntries
	return logs, snaps, nil
}

// openLogDir opens the log and the watermark in dir.
func openLogDir(dir string, c Config) (*Log, error) {
	logDir := filepath.Join(dir, "log")
	if err := checkKind(logDir, c.Kind); err != nil {
		return nil, err
	}
	if head := logDatabase(logDir, c.Kind); c.MustExist && !Exists(head) {
		return nil, Damaged(head, "it is missing, so the log is lost")
	}
	if err := os.MkdirAll(logDir, 0o700); err != nil {
		return nil, err
	}
	mark, err := openWatermark(dir, c.MustExist)
	if err != nil {
		return nil, err
	}
	var store Backend
	err = CatchPanic(logDir, func() error {
		if c.ReadOnly {
			store, err = inspectLog(logDir, c)
		} else {
			store, err = openLog(logDir, c)
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	log := newLog(store, logDir, mark, c.Fatal)
	log.descriptors, mark.descriptors = c.Descriptors, c.Descriptors
	if log.location, err = locate(logDatabase(logDir, c.Kind)); err != nil {
		return nil, errors.Join(err, log.Close())
	}
	return log, nil
}

// syncNewDirs makes dir, its log directory and their entries durable.
func syncNewDirs(dir string) error {
	return errors.Join(atomicfile.Sync(filepath.Join(dir, "log")), atomicfile.Sync(dir), atomicfile.Sync(filepath.Dir(dir)))
}

// logDatabase is the path of the bbolt file that every log of a kind has.
func logDatabase(logDir, kind string) string {
	return filepath.Join(logDir, map[string]string{"wal": metadb.FileName, "bolt": boltLogName}[kind])
}

// openLog opens a group's log with the backend that c names.
func openLog(dir string, c Config) (Backend, error) {
	if err := checkKind(dir, c.Kind); err != nil {
		return nil, err
	}
	switch c.Kind {
	case "wal":
		return openWAL(dir, c)
	case "bolt":
		return openBolt(filepath.Join(dir, boltLogName), bbolt.Options{
			NoFreelistSync: true, FreelistType: bbolt.FreelistMapType,
		})
	}
	return nil, fmt.Errorf("raft-log is %q; it must be wal or bolt", c.Kind)
}

// classifyOpenError distinguishes I/O errors from corruption.
func classifyOpenError(dir string, err error) error {
	var broken *DamageError
	var number unix.Errno
	switch {
	case errors.As(err, &broken):
		return err
	case errors.As(err, &number) && number != unix.ENOENT:
		return fmt.Errorf("the log in %s cannot be opened: %w", dir, ExplainDiskFull(dir, err))
	}
	return Damaged(dir, "%v", err)
}

// boltLogName is the file of a log of kind bolt.
const boltLogName = "log.db"

// LogKind returns the backend of the log in dir.
func LogKind(dir string) string {
	if Exists(filepath.Join(dir, boltLogName)) {
		return "bolt"
	}
	return "wal"
}

// checkKind rejects a backend other than the one that wrote the log, which would look empty.
func checkKind(dir, kind string) error {
	isBolt := LogKind(dir) == "bolt"
	segments, _ := filepath.Glob(filepath.Join(dir, "*.wal"))
	switch {
	case kind == "wal" && isBolt:
		return fmt.Errorf("%s holds a log written with --raft-log bolt: start with that setting", dir)
	case kind == "bolt" && len(segments) > 0:
		return fmt.Errorf("%s holds a log written with --raft-log wal: start with that setting", dir)
	}
	return nil
}

// LogNeverCreated reports whether a group has no log and no sign of ever having had one.
func LogNeverCreated(dir string) bool {
	logDir := filepath.Join(dir, "log")
	if Exists(logDatabase(logDir, LogKind(logDir))) {
		return false
	}
	if !Exists(filepath.Join(dir, watermarkName)) {
		return true
	}
	mark, err := openWatermark(dir, true)
	return err == nil && mark.index == 0
}
