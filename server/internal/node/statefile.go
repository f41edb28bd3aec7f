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

// A node that starts knows what the cluster has decided only when it has read
// its log, which it may do no earlier than a leader says how far that counts. In
// between it must not let in clients without the passwords that it asked for
// before. So the settings and the users of the cluster are kept in files too. The
// log counts where they differ: what it says later replaces them.

// Beside the log, in the data folder.
const (
	settingsFile = "settings.json"
	usersFile    = "users.json"
)

// stateFile is what the cluster has decided about something, and the file that
// has it for the next start.
type stateFile[T any] struct {
	path    string
	pending chan T        // capacity 1: what keep has to write
	stop    chan struct{} // closed by flush
	done    chan struct{} // closed when keep has ended
}

func newStateFile[T any](dir, file string) stateFile[T] {
	return stateFile[T]{filepath.Join(dir, file), make(chan T, 1), make(chan struct{}), make(chan struct{})}
}

// read reads the file; ok is false where there is none.
func (r stateFile[T]) read() (d T, ok bool, err error) {
	content, err := os.ReadFile(r.path)
	if errors.Is(err, fs.ErrNotExist) {
		return d, false, nil
	}
	if err != nil {
		return d, false, err
	}
	if err := json.Unmarshal(content, &d); err != nil {
		return d, false, fmt.Errorf("%s does not hold what the cluster has decided: %w; put it aside and start the node: it is made anew from the log, and until then no password is asked for", r.path, err)
	}
	return d, true, nil
}

// put has d written. It does not wait, and is called by one goroutine: the one
// that applies the first group.
func (r stateFile[T]) put(d T) {
	select {
	case <-r.pending: // what was to be remembered is out of date
	default:
	}
	r.pending <- d
}

// writeLoop writes the file whenever the cluster decides something, until finish.
func (r stateFile[T]) writeLoop(log *slog.Logger) {
	defer close(r.done)
	for {
		select {
		case d := <-r.pending:
			r.save(d, log)
		case <-r.stop:
			if len(r.pending) == 0 {
				return
			}
		}
	}
}

// flush returns when the file has the last decision. Nobody puts any more.
func (r stateFile[T]) flush() {
	close(r.stop)
	<-r.done
}

func (r stateFile[T]) save(d T, log *slog.Logger) {
	if err := r.write(d); err != nil {
		log.Warn("what the cluster has decided could not be kept for the next start", "file", r.path, "error", err)
	}
}

func (r stateFile[T]) write(d T) error {
	content, err := json.MarshalIndent(d, "", "  ")
	if err != nil {
		return err
	}
	return textfile.Replace(r.path, string(content)+"\n")
}

// loadStateFiles puts in place what the node knows before it has read its log.
func (n *Node) loadStateFiles() error {
	settings, ok, err := n.settingsCache.read()
	if err != nil {
		return err
	}
	if ok {
		n.live.SetShared(settings)
	}
	users, ok, err := n.usersCache.read()
	if err != nil {
		return err
	}
	if err := n.users.Start(); err != nil {
		return err
	}
	if ok {
		n.users.Adopt(users)
	}
	return nil
}
