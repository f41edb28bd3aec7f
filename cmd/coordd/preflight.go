package main

import (
	"errors"
	"fmt"
	"net"
	"os"
	"syscall"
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
