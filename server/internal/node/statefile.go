package node

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"

	"coordd/server/internal/textfile"
)

// A restarted node cannot replay its log until a leader supplies the commit index, but
// must enforce passwords from the start. So cluster-wide settings and users are cached in
// files. Later log entries override them.

// File names in the data directory.
const (
	settingsFile = "settings.json"
	usersFile    = "users.json"
)

// stateFile caches replicated state as JSON for the next start.
type stateFile[T any] struct {
	path    string
	pending chan T        // capacity 1: the next value to write
	stop    chan struct{} // closed by flush
	done    chan struct{} // closed when writeLoop returns
}

func newStateFile[T any](dir, file string) stateFile[T] {
	return stateFile[T]{filepath.Join(dir, file), make(chan T, 1), make(chan struct{}), make(chan struct{})}
}

// read reads the file; ok is false where there is none.
func (f stateFile[T]) read() (d T, ok bool, err error) {
	content, err := os.ReadFile(f.path)
	if errors.Is(err, fs.ErrNotExist) {
		return d, false, nil
	}
	if err != nil {
		return d, false, err
	}
	if err := json.Unmarshal(content, &d); err != nil {
		return d, false, fmt.Errorf("%s is corrupt: %w; move it away and restart to rebuild it from the log (stored passwords are not enforced until then)", f.path, err)
	}
	return d, true, nil
}

// put queues d without blocking. Calls must not overlap.
func (f stateFile[T]) put(d T) {
	select {
	case <-f.pending: // superseded
	default:
	}
	f.pending <- d
}

// writeLoop writes queued values until flush.
func (f stateFile[T]) writeLoop(log *slog.Logger) {
	defer close(f.done)
	for {
		select {
		case d := <-f.pending:
			f.save(d, log)
		case <-f.stop:
			if len(f.pending) == 0 {
				return
			}
		}
	}
}

// flush waits for the queued value to be written and stops writeLoop.
func (f stateFile[T]) flush() {
	close(f.stop)
	<-f.done
}

func (f stateFile[T]) save(d T, log *slog.Logger) {
	if err := f.write(d); err != nil {
		log.Warn("cannot cache cluster state for the next start", "file", f.path, "error", err)
	}
}

func (f stateFile[T]) write(d T) error {
	content, err := json.MarshalIndent(d, "", "  ")
	if err != nil {
		return err
	}
	return textfile.Replace(f.path, string(content)+"\n")
}

// loadStateFiles loads the cached settings and users.
func (n *Node) loadStateFiles() error {
	settings, ok, err := n.settingsCache.read()
	if err != nil {
		return err
	}
	if ok {
		n.live.SetShared(settings)
		n.shared.settings = settings
	}
	users, ok, err := n.usersCache.read()
	if err != nil {
		return err
	}
	if err := n.users.Start(); err != nil {
		return err
	}
	if err := n.declareUsers(); err != nil {
		return err
	}
	if ok {
		n.users.Adopt(users)
		n.shared.users = users
	}
	return nil
}
