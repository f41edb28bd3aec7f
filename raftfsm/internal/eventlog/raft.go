package eventlog

import (
	"context"
	"log/slog"
	"regexp"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"coordd/raftfsm/internal/transport"
)

// repeatPause is how long a message is not logged again. Raft repeats itself at every attempt to
// reach a node that is down.
const repeatPause = 10 * time.Second

// routineMessage matches the warnings and errors that raft logs for each group during
// ordinary elections, catch-up and snapshots, or at each attempt to reach a node that is
// down. They are logged at debug level; Watcher reports the outcome once.
var routineMessage = regexp.MustCompile("^(" + strings.Join([]string{
	"heartbeat timeout reached", "Election timeout reached", "no known peers", "not part of stable configuration",
	"rejecting (pre-)?vote request", "duplicate requestVote", "new leader elected", "peer has newer term",

	"failed to get previous log.*log not found", "failed to get log:.*log not found", "previous log term mis-match",
	"clearing log suffix", "appendEntries rejected", "skipping application of old log",

	"found temporary snapshot", "failed to read metadata.*no such file", "failed to take snapshot", // package compaction reports real failures

	"failed to (contact|heartbeat|appendEntries|pipeline|start pipeline|make requestVote|send snapshot)",
	"failed to install snapshot: peer=", "failed to decode incoming command", "failed to flush response",
}, "|") + ")")

// RaftLogger sends raft's warnings and errors to log until closing is closed. After that raft
// would complain of every connection that it loses.
func RaftLogger(log *slog.Logger, closing <-chan struct{}) hclog.Logger {
	return hclog.New(&hclog.LoggerOptions{
		Level: hclog.Warn, DisableTime: true,
		Output: &slogWriter{log: log, closing: closing, last: map[string]time.Time{}},
	})
}

// slogWriter takes one of raft's lines per write: "[WARN]  text: name=value".
type slogWriter struct {
	log     *slog.Logger
	closing <-chan struct{}

	mu   sync.Mutex // guards last
	last map[string]time.Time
}

// Write implements io.Writer.
func (w *slogWriter) Write(b []byte) (int, error) {
	select {
	case <-w.closing:
		return len(b), nil
	default:
	}
	line := strings.TrimSpace(string(b))
	level := slog.LevelWarn
	if text, ok := strings.CutPrefix(line, "[ERROR]"); ok {
		line, level = text, slog.LevelError
	}
	line = strings.TrimSpace(strings.TrimPrefix(line, "[WARN]"))
	if routineMessage.MatchString(line) || strings.Contains(line, transport.ErrBehind.Error()) {
		level = slog.LevelDebug
	}
	if w.log.Enabled(context.Background(), level) && w.fresh(level.String()+line) {
		w.log.Log(context.Background(), level, line, "from", "raft")
	}
	return len(b), nil
}

// fresh reports whether a message, apart from its values, has not been logged recently.
func (w *slogWriter) fresh(line string) bool {
	text, _, _ := strings.Cut(line, ":")
	w.mu.Lock()
	defer w.mu.Unlock()
	if time.Since(w.last[text]) < repeatPause {
		return false
	}
	w.last[text] = time.Now()
	return true
}
