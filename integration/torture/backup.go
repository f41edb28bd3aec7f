//go:build linux

package main

import (
	"errors"
	"path/filepath"
	"strconv"
	"strings"

	"coordd/internal/testing/testrig/cluster"
	"coordd/resp"
)

// checkBackup takes a backup while clients work and slots move, and starts a node from it. That must
// have what was acknowledged before, and no part of a transaction without the rest.
func (r *run) checkBackup() {
	source := r.Nodes[r.anyone()]
	const check, oneDay = "a backup is restored", "86400000"
	id := strconv.Itoa(r.report.Checks[check])
	r.insist(source, "SADD", "backup:pool", "member")
	r.insist(source, "SCHEDULE", "backup:list", "item", "DELAY", oneDay, "ID", id)
	pick := []string{"PICK", "backup:pool", "LEAST", "PX", oneDay}
	saved := r.insist(source, pick...).Elems[1].Int

	restored := r.restore(r.backUp(source))
	defer restored.Kill(r)
	for _, args := range [][]string{{"PICKDONE", "backup:pool", strconv.FormatInt(saved, 10)}, {"UNSCHEDULE", "backup:list", id}} {
		if reply := restored.Do(r, args...); reply.Int != 1 {
			r.Errorf("restored backup: %q answered %d %s", args, reply.Int, reply.Str)
			return
		}
	}
	if later, next := r.insist(source, pick...).Elems[1].Int, r.insist(restored, pick...).Elems[1].Int; next <= later {
		r.Errorf("restored backup: ticket %d follows the old cluster's %d", next, later)
	}
	if r.sharded {
		ballast.Verify(r, restored.Addr)
	}
	r.load.AuditRestored(restored.Addr)
	r.report.Checks[check]++
}

// insist repeats a command until it succeeds.
func (r *run) insist(n *cluster.Node, args ...string) (reply resp.Reply) {
	cluster.Poll(r, wellAfter, args[0]+" at "+n.Name, func() (err error) {
		if reply, err = cluster.Do(n.Addr, args...); reply.IsError() {
			return errors.New(reply.Str)
		}
		return err
	})
	return reply
}

// backUp retries, because a backup may time out while slots change owner.
func (r *run) backUp(n *cluster.Node) (file string) {
	file = filepath.Join(r.dir, "backup")
	cluster.Poll(r, wellAfter, "a backup at "+n.Name, func() error {
		err := r.runBinary("backup", "--addr", n.Addr, file)
		if err != nil && strings.Contains(err.Error(), "corrupt") {
			r.Fatal(err)
		}
		return err
	})
	return file
}

func (r *run) restore(file string) *cluster.Node {
	n := cluster.New(r.T, cluster.Options{Binary: r.binary, Nodes: 1}).Nodes[0]
	n.Name = "restored"
	if err := r.runBinary("restore", "--dir", n.Dir, file); err != nil {
		r.Fatal(err)
	}
	n.Start(r)
	r.insist(n, "DBSIZE")
	return n
}

func (r *run) runBinary(args ...string) error {
	_, stderr, code, err := cluster.Run(cluster.Spec{Path: r.binary, Args: args}, "", wellAfter)
	if err == nil && code != 0 {
		return errors.New(stderr)
	}
	return err
}
