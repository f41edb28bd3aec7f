package main

import (
	"errors"
	"fmt"
	"net"
	"os"
	"strings"
	"syscall"

	"coordd/raftfsm"
)

// preflight checks the ports and creates the data directories before any node starts.
func (o localOptions) preflight(nodes []localNode) error {
	if err := o.checkComplete(); err != nil {
		return err
	}
	for _, n := range nodes {
		if err := checkFree(n.clientAddr); err != nil {
			return fmt.Errorf("the client port of %s: %w; choose another --port", n.name, err)
		}
		if err := checkFree(n.peerAddr); err != nil {
			return fmt.Errorf("the peer port of %s: %w; choose another --port", n.name, err)
		}
	}
	for _, n := range o.durable(nodes) {
		if err := checkWritable(n.dir); err != nil {
			return fmt.Errorf("the data directory of %s: %w", n.name, err)
		}
	}
	return nil
}

// durable returns the nodes that use their data directories.
func (o localOptions) durable(nodes []localNode) []localNode {
	if o.ephemeral {
		return nil
	}
	return nodes
}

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

// checkComplete refuses to run fewer nodes than the directory holds, as they might not
// reach a quorum.
func (o localOptions) checkComplete() error {
	entries, err := os.ReadDir(o.dir)
	if err != nil {
		return nil // not there yet, or checkWritable tells why not
	}
	present := 0
	for _, e := range entries {
		if strings.HasPrefix(e.Name(), nodePrefix) {
			present++
		}
	}
	if present > o.nodes && !o.ephemeral {
		return fmt.Errorf("%s holds %d nodes, so --nodes must not be %d; use another --dir for a new cluster", o.dir, present, o.nodes)
	}
	return nil
}

func checkFree(addr string) error {
	ln, err := net.Listen("tcp", addr)
	if errors.Is(err, syscall.EADDRINUSE) {
		return fmt.Errorf("%s is already in use", addr)
	}
	if err != nil {
		return err
	}
	return ln.Close()
}

func checkWritable(dir string) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	file, err := os.CreateTemp(dir, ".writable-*")
	if err != nil {
		return err
	}
	return errors.Join(file.Close(), os.Remove(file.Name()))
}
