package main

import (
	"cmp"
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

// existingNodes returns the size of the cluster in the directory, or 0 if there is none. A founder counts even
// if its data directory has been deleted, so that it is replaced.
func (o localOptions) existingNodes() (nodes int) {
	for number, dir := range o.nodeDirectories() {
		nodes = max(nodes, number, raftfsm.Founders(dir))
	}
	return nodes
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
	groups := cmp.Or(remote.ParseInfo(info)["raft_groups"], strconv.Itoa(o.groups))
	if groups == strconv.Itoa(o.wantedGroups) {
		return
	}
	command := fmt.Sprintf("coordd cluster reshard --groups %d --addr %s", o.wantedGroups, node.clientAddr)
	if o.tls {
		command += " --cacert " + o.certificate().file
	}
	out.line("coordd", fmt.Sprintf("--groups applies only to a new cluster, and this one keeps its %s; to change that, run: %s", groups, command))
}
