package main

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"coordd/bench/internal/launch"
	"coordd/resp"
)

// kvdb is the example of a key-value store that comes with uhaha, built in
// bench/uhaha, a module of its own.
const (
	uhahaModule = "github.com/tidwall/uhaha"
	kvdb        = uhahaModule + "/examples/kvdb"
)

// startUhaha starts a cluster of n nodes. Time is the machine's: asking servers
// on the internet for it is not what is measured. The first node founds the
// cluster, so it must be up before the others join.
func startUhaha(ctx context.Context, sys *system, dir, binary string, n int) error {
	sys.name, sys.kind = uhahaThree, uhahaKind
	addrs, err := launch.FreeAddrs(n)
	if err != nil {
		return err
	}
	for i, addr := range addrs {
		nodeDir := filepath.Join(dir, strconv.Itoa(i))
		args := []string{"-n", strconv.Itoa(i + 1), "-a", addr, "-d", filepath.Join(nodeDir, "data"), "-l", "warn", "--localtime"}
		if i > 0 {
			args = append(args, "-j", addrs[0])
		}
		node, err := start(fmt.Sprintf("%s: node %d", sys.name, i+1), addr, nodeDir, binary, args...)
		if err != nil {
			return err
		}
		sys.nodes = append(sys.nodes, node)
		if err := sys.await(ctx); err != nil {
			return err
		}
	}
	return nil
}

// uhahaReady asks the first node, which founded the cluster and is the target,
// whether it still leads and all nodes have joined. Its reads come from the
// leader's own state.
func uhahaReady(ctx context.Context, addr string, nodes int) error {
	c, err := resp.Dial(ctx, addr)
	if err != nil {
		return err
	}
	defer c.Close()
	c.Timeout = 5 * time.Second
	members, err := c.Do("CLUSTER", "NODES")
	if err != nil {
		return err
	}
	leads := false
	lines := strings.Split(strings.TrimSpace(members.Str), "\n")
	for _, line := range lines {
		leads = leads || strings.Contains(line, addr) && strings.Contains(line, "master")
	}
	switch {
	case members.IsError():
		return errors.New(members.Str)
	case len(lines) < nodes:
		return fmt.Errorf("%d of %d nodes have joined", len(lines), nodes)
	case !leads:
		return errors.New("another node leads than the one that is measured")
	}
	r, err := c.Do("GET", "settle")
	if err == nil && r.IsError() {
		err = errors.New(r.Str)
	}
	return err
}
