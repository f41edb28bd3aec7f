package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"

	"coordd/cmd/coordd/internal/remote"
	"coordd/raftfsm"
	"coordd/server/standalone"
)

// existingGroups returns the group count of the cluster in the data directories, or 0 if
// there is none.
func existingGroups(nodes []localNode) (groups int, err error) {
	for _, n := range nodes {
		found, err := raftfsm.Founded(n.dir)
		if errors.As(err, new(*raftfsm.DamageError)) { // that node reports it, and the others can start
			continue
		}
		if err != nil {
			return 0, err
		}
		groups = max(groups, found)
	}
	return groups, nil
}

// nodeDirectories returns the data directories that exist, by the number of their node.
func (o localOptions) nodeDirectories() map[int]string {
	o.nodes = standalone.MaxVoters
	dirs := map[int]string{}
	for i, n := range o.durable(o.layout()) {
		if _, err := os.Stat(n.dir); err == nil {
			dirs[i+1] = n.dir
		}
	}
	return dirs
}

// resumedNodes returns how many nodes to run without --nodes. That is less than the default only for a cluster
// that was founded with fewer, so that a deleted or restored directory still gets its three nodes.
func (o localOptions) resumedNodes() int {
	last, founders := 0, 0
	for number, dir := range o.nodeDirectories() {
		last = max(last, number)
		founders = max(founders, raftfsm.Founders(dir))
	}
	if founders > 0 && founders < o.nodes {
		return max(last, founders)
	}
	return max(last, o.nodes)
}

// checkComplete refuses to run fewer nodes than the directory holds, as they might not reach a quorum.
func (o localOptions) checkComplete() error {
	if present := len(o.nodeDirectories()); present > o.nodes {
		return fmt.Errorf("%s holds %d nodes: leave out --nodes to resume them, or use another --dir for a new cluster of %d", o.dir, present, o.nodes)
	}
	return nil
}

// noteGroups says how to reshard if --groups has had no effect. It asks a node, because the data directories
// also count the groups that a reshard has left idle.
func (o localOptions) noteGroups(ctx context.Context, watch clusterWatch, node localNode, out *console) {
	if o.wantedGroups == 0 {
		return
	}
	info, _ := watch.ask(ctx, node.clientAddr) // the password may have been changed
	if remote.ParseInfo(info)["raft_groups"] == strconv.Itoa(o.wantedGroups) {
		return
	}
	command := fmt.Sprintf("coordd cluster reshard --groups %d --addr %s", o.wantedGroups, node.clientAddr)
	if o.tls {
		command += " --cacert " + shellWord(o.certificate().file)
	}
	if o.clients.password || info == "" {
		command += " --password PASSWORD"
	}
	out.line("coordd", "--groups applies only to a new cluster; to change this one, run: "+command)
}
