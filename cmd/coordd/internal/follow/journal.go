package follow

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"

	"coordd/internal/atomicfile"
)

// journalSlack is how many lines a journal may have beyond two per key before it is compacted.
const journalSlack = 100_000

var errRunning = errors.New("the same import is already running")

// journal is a file that lists the keys and function libraries which an import has written,
// so that a later run can tell them from other data in coordd. Each line adds or removes one:
//
//	+0 "name"
//	-0 "name"
//
// A key is added before it is written. A journal that misses keys is still safe, because they
// count as conflicts, so it is not synced and a failure to write it does not end the import.
// The methods of a nil journal do nothing.
type journal struct {
	path string
	lock *os.File
	warn func(error)

	mu          sync.Mutex // guards the rest
	file        *os.File   // nil before start and after a failure
	w           *bufio.Writer
	lines, kept int // now, and after the last compaction
}

// openJournal keeps other processes from using path until close.
func openJournal(path string, warn func(error)) (*journal, error) {
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return nil, err
	}
	lock, err := os.OpenFile(path+".lock", os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, err
	}
	if err = syscall.Flock(int(lock.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); errors.Is(err, syscall.EWOULDBLOCK) {
		pid, _ := io.ReadAll(lock)
		err = fmt.Errorf("%w as process %d; send it SIGINT to cut over, or SIGKILL to continue here with --resume", errRunning, integer(string(pid)))
	} else if err == nil {
		_, err = fmt.Fprint(lock, os.Getpid())
		err = errors.Join(err, lock.Truncate(int64(len(strconv.Itoa(os.Getpid())))))
	}
	if err != nil {
		lock.Close()
		return nil, err
	}
	return &journal{path: path, lock: lock, warn: warn}, nil
}

// exists reports whether an import has begun to write and has not been verified.
func (j *journal) exists() bool {
	if j == nil {
		return false
	}
	_, err := os.Stat(j.path)
	return err == nil
}

// read returns the listed keys. It ignores a last line that was cut short.
func (j *journal) read() (map[key]bool, error) {
	content, err := os.ReadFile(j.path)
	if err != nil {
		return nil, err
	}
	keys, number := map[key]bool{}, 0
	for line := range strings.Lines(string(content)) {
		line, complete := strings.CutSuffix(line, "\n")
		if number++; !complete {
			break
		}
		head, quoted, _ := strings.Cut(line, " ")
		db, dbErr := strconv.Atoi(head[min(1, len(head)):])
		name, nameErr := strconv.Unquote(quoted)
		switch {
		case dbErr != nil || nameErr != nil || head[0] != '+' && head[0] != '-':
			return nil, fmt.Errorf("%s is damaged at line %d", j.path, number)
		case head[0] == '+':
			keys[key{db, strings.Clone(name)}] = true
		default:
			delete(keys, key{db, name})
		}
	}
	return keys, nil
}

// start replaces the file with one that lists keys, and begins to record.
func (j *journal) start(keys map[key]bool) {
	if j == nil {
		return
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	j.giveUpOn(j.rewrite(keys))
}

func (j *journal) rewrite(keys map[key]bool) error {
	err := atomicfile.Write(j.path, func(f *os.File) error {
		w := bufio.NewWriter(f)
		for k := range keys {
			writeJournalLine(w, '+', k)
		}
		return w.Flush()
	})
	if err != nil {
		return err
	}
	j.file.Close()
	j.file, err = os.OpenFile(j.path, os.O_WRONLY|os.O_APPEND, 0)
	j.w, j.lines, j.kept = bufio.NewWriter(j.file), len(keys), len(keys)
	return err
}

// writeJournalLine leaves errors to w.Flush.
func writeJournalLine(w *bufio.Writer, sign byte, k key) {
	fmt.Fprintf(w, "%c%d %q\n", sign, k.db, k.name)
}

func (j *journal) add(k key)    { j.record('+', k) }
func (j *journal) remove(k key) { j.record('-', k) }

func (j *journal) record(sign byte, k key) {
	if j == nil {
		return
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.file != nil {
		writeJournalLine(j.w, sign, k)
		j.lines++
	}
}

// flush must be called between adding a key and writing it to coordd.
func (j *journal) flush() {
	if j == nil {
		return
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.file == nil {
		return
	}
	err := j.w.Flush()
	if err == nil && j.lines > 2*j.kept+journalSlack {
		var keys map[key]bool
		if keys, err = j.read(); err == nil {
			err = j.rewrite(keys)
		}
	}
	j.giveUpOn(err)
}

func (j *journal) giveUpOn(err error) {
	if err != nil {
		j.file.Close()
		j.file = nil
		j.warn(err)
	}
}

// close releases the lock. After a finished import it also deletes the file.
func (j *journal) close(finished bool) {
	if j == nil {
		return
	}
	j.flush()
	j.file.Close()
	if finished {
		if err := os.Remove(j.path); err != nil && !errors.Is(err, fs.ErrNotExist) {
			j.warn(err)
		}
	}
	os.Remove(j.lock.Name())
	j.lock.Close()
}
