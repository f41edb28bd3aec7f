package offline

import (
	"io"
	"slices"
	"time"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/commands/machine"
	blockstate "coordd/commands/state/block"
	movestate "coordd/commands/state/move"
	pubsubstate "coordd/commands/state/pubsub"
	"coordd/frontend/crossgroup"
	"coordd/raftfsm"
	"coordd/server/internal/backup"
	"coordd/server/internal/shards"
	"coordd/server/internal/shared"
	"coordd/store"
)

// Restored describes a data directory made from a backup.
type Restored struct {
	Dir      string          `json:"dir"`
	Cluster  string          `json:"cluster"`
	Node     string          `json:"node"`
	Warnings []string        `json:"warnings,omitempty"`
	Password string          `json:"password,omitempty"` // which one clients will need, unless a warning says so
	Queues   []RestoredQueue `json:"queues,omitempty"`
	Backup   backup.Header   `json:"backup"`
}

const clockWarning = "this machine's clock is earlier than the data, so fencing tokens were advanced as if the data were a year old; check the clock"

func (r *Restored) warn(text string) {
	if !slices.Contains(r.Warnings, text) {
		r.Warnings = append(r.Warnings, text)
	}
}

// Restore makes dir, which must be empty or missing, the first node of a new cluster.
func Restore(dir, raftLog string, src io.Reader) (*Restored, error) {
	return restore(dir, raftLog, src, false)
}

// RestorePaused is Restore that also pauses every queue.
func RestorePaused(dir, raftLog string, src io.Reader) (*Restored, error) {
	return restore(dir, raftLog, src, true)
}

func restore(dir, raftLog string, src io.Reader, pausesQueues bool) (*Restored, error) {
	r, err := backup.NewReader(src)
	if err != nil {
		return nil, err
	}
	result := &Restored{Dir: dir, Backup: r.Header}
	var caches shared.Copy
	result.Cluster, result.Node, err = raftfsm.Restore(raftfsm.RestoreConfig{
		Dir: dir, RaftLog: raftLog, Groups: len(r.Header.Groups), FromCluster: r.Header.Cluster, FromNode: r.Header.Node,
		Meta: withSlotMap(r.Registry, r.Ring, len(r.Header.Groups)),
		Seed: func(group uint32) (raftfsm.Seed, error) { return seed(int(group), r, result, &caches, pausesQueues) },
		Finish: func(dir string) error {
			if err := r.Finish(); err != nil {
				return err
			}
			return caches.WriteCache(dir)
		},
	})
	if err != nil {
		return nil, err
	}
	if text, warn := describePassword(caches, r.Header.AuthRequired); warn {
		result.warn(text)
	} else {
		result.Password = text
	}
	return result, nil
}

// seed streams the next group of a backup. The group's engine gets its internal state only.
func seed(group int, r *backup.Reader, result *Restored, caches *shared.Copy, pausesQueues bool) (raftfsm.Seed, error) {
	at, err := r.Next()
	if err != nil {
		return raftfsm.Seed{}, err
	}
	floor, clockBehind, err := backup.TokenFloor(at, time.Now())
	if clockBehind {
		result.warn(clockWarning)
	}
	return raftfsm.Seed{
		Index: at.Index, LogTime: at.LogTime, WallOffset: at.WallOffset, FeatureVersion: at.FeatureVersion,
		Write: func(w io.Writer) ([][]byte, error) {
			backlogs := r.CountBacklogs(time.Now().UnixMilli())
			internal, err := r.Copy(w, floor)
			if err != nil {
				return nil, err
			}
			m := machine.Standalone(len(r.Header.Groups))
			e := m.NewEngine(internal)
			if group == shards.First {
				var found bool
				if *caches, found = shared.FromRegistry(r.Registry); !found {
					*caches, _ = shared.StoredIn(e)
				}
			}
			first := forgetClients(e)
			if r.Header.Resharded {
				first = slices.Insert(first, 0, movestate.Reset(r.Ring.SlotsOf(group)))
			}
			queues := listedQueues(e)
			result.Queues = append(result.Queues, withBacklog(queues, backlogs)...)
			if !pausesQueues {
				return first, nil
			}
			pauses, err := pauseAll(queues, at.FeatureVersion)
			return append(first, pauses...), err
		},
	}, err
}

// forgetClients returns the log commands that drop all of a group's waiters, subscribers and open transactions.
func forgetClients(e *commands.Engine) (cmds [][]byte) {
	e.Inspect(0, func(tx *store.Tx) {
		for _, args := range slices.Concat(blockstate.ForgetAll(tx), pubsubstate.ForgetAll(tx), crossgroup.ForgetAll(tx)) {
			cmds = append(cmds, core.EncodeCommand(nil, 0, args))
		}
	})
	return cmds
}
