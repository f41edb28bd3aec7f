package node

import (
	"io"
	"slices"
	"time"

	"coordd/commands"
	"coordd/commands/block"
	"coordd/commands/move"
	"coordd/commands/pubsub"
	"coordd/raftfsm"
	"coordd/server/internal/backup"
	"coordd/store"
)

// Restored describes a data directory made from a backup.
type Restored struct {
	Dir      string        `json:"dir"`
	Cluster  string        `json:"cluster"`
	Node     string        `json:"node"`
	Warnings []string      `json:"warnings,omitempty"`
	Backup   backup.Header `json:"backup"`
}

const (
	clockWarning = "this machine's clock is earlier than the data, so fencing tokens were advanced as if the data were a year old; check the clock"
	authWarning  = "the old cluster's password came from requirepass or aclfile, which a backup does not contain; " +
		"start every node with that setting, or clients will need no password"
)

func (r *Restored) warn(text string) {
	if !slices.Contains(r.Warnings, text) {
		r.Warnings = append(r.Warnings, text)
	}
}

// Restore makes dir, which must be empty or missing, the first node of a new cluster.
func Restore(dir, raftLog string, src io.Reader) (*Restored, error) {
	r, err := backup.NewReader(src)
	if err != nil {
		return nil, err
	}
	n, err := newOffline()
	if err != nil {
		return nil, err
	}
	result := &Restored{Dir: dir, Backup: r.Header}
	var caches stateCaches
	result.Cluster, result.Node, err = raftfsm.Restore(raftfsm.RestoreConfig{
		Dir: dir, RaftLog: raftLog, Groups: len(r.Header.Groups), FromCluster: r.Header.Cluster, FromNode: r.Header.Node,
		Meta: withSlotMap(r.Registry, r.Ring, len(r.Header.Groups)),
		Seed: func(group uint32) (raftfsm.Seed, error) { return n.seed(group, r, result, &caches) },
		Finish: func(dir string) error {
			if err := r.Finish(); err != nil {
				return err
			}
			return caches.write(dir)
		},
	})
	if err != nil {
		return nil, err
	}
	if r.Header.AuthRequired && caches.users.Users[commands.DefaultUser] == "" {
		result.warn(authWarning)
	}
	return result, nil
}

// seed streams the next group of a backup. The group's engine gets its internal state only.
func (n *Node) seed(group uint32, r *backup.Reader, result *Restored, caches *stateCaches) (raftfsm.Seed, error) {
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
			internal, err := r.Copy(w, floor)
			if err != nil {
				return nil, err
			}
			e := commands.NewEngine(n.table, internal)
			if group == firstGroup {
				*caches, _ = n.loadShared(r.Registry, e)
			}
			first := forgetClients(e)
			if r.Header.Resharded {
				first = slices.Insert(first, 0, move.Reset(r.Ring.SlotsOf(int(group))))
			}
			return first, nil
		},
	}, err
}

// forgetClients returns the log commands that drop all of a group's waiters and subscribers.
func forgetClients(e *commands.Engine) (cmds [][]byte) {
	inspect(e, func(tx *store.Tx) {
		for _, args := range append(block.ForgetAll(tx), pubsub.ForgetAll(tx)...) {
			cmds = append(cmds, commands.EncodeCommand(nil, 0, args))
		}
	})
	return cmds
}
