package replica

import (
	"log/slog"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// sameCausePause keeps the failover of many groups to a few lines. The others are logged at debug level.
const sameCausePause = time.Second

// electionLog says why a node starts elections.
type electionLog struct {
	mu     sync.Mutex // guards all below
	cause  string
	logged time.Time
}

// log runs on raft's goroutine when a replica has become a candidate.
func (e *electionLog) log(r *Replica, candidate *raft.Raft) {
	if cause := r.Transport.ElectionCause(candidate); cause != "" {
		r.Env.Log.Log(r.Context, e.levelFor(cause), "starting an election", "group", r.ID, "cause", cause,
			"since_last_contact", time.Since(candidate.LastContact()).Round(time.Millisecond))
	}
}

func (e *electionLog) levelFor(cause string) slog.Level {
	e.mu.Lock()
	defer e.mu.Unlock()
	if cause == e.cause && time.Since(e.logged) < sameCausePause {
		return slog.LevelDebug
	}
	e.cause, e.logged = cause, time.Now()
	return slog.LevelInfo
}
