package integration

import (
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"coordd/integration/internal/rig"
	"coordd/internal/testing/short"
	"coordd/internal/testing/testrig/cluster"
)

// requiredCalls do the work for which the project must use their packages, and allocate.
var requiredCalls = []string{
	"github.com/tidwall/redcon.ReadNextCommand",
	"github.com/tidwall/redcon.AppendBulkString",
	"github.com/hashicorp/raft.(*Raft).electSelf",
	"github.com/hashicorp/raft.(*Raft).dispatchLogs",
	"github.com/hashicorp/raft-boltdb/v2.(*BoltStore).Get",
	"github.com/hashicorp/raft-boltdb/v2.(*BoltStore).Set",
}

// profileText returns a profile uncompressed. It has the names of just the functions in its samples.
func profileText(t *testing.T, url string) string {
	compressed, err := gzip.NewReader(strings.NewReader(awaitHTTPPage(t, nil, url, 200, "")))
	if err != nil {
		t.Fatal(err)
	}
	text, err := io.ReadAll(compressed)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// A node's own profiles show what it calls. A build with coverage would compile the server once more.
func TestDefaultClusterCallsRequiredPackages(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	c := cluster.New(t, cluster.Options{Binary: rig.Binary(t), Args: []string{"--pprof", "yes", "--http-addr", "127.0.0.1:0"}})
	leader := c.Nodes[0]
	leader.Env = append(leader.Env, "GODEBUG=memprofilerate=1")
	c.StartAll(t)
	c.WaitUpgraded(t)
	cluster.Poll(t, time.Minute, "the stable store to leave the format of the releases", func() error {
		file, err := os.ReadFile(filepath.Join(leader.Dir, "stable", "stable.db"))
		if !bytes.Contains(file, []byte("terms and votes")) {
			return errors.Join(errors.New("it has no record"), err)
		}
		return nil
	})
	leader.Admin(t, "drain", leader.Addr) // so that it has to win an election
	leader.Admin(t, "undrain", leader.Addr)
	for _, n := range c.Others(leader) {
		leader.Admin(t, "drain", n.Addr)
	}
	leader.Do(t, strings.Fields("DEL"+strings.Repeat(" k", 60))...) // parsing allocates only for many arguments
	allocators := profileText(t, pprofURL(t, leader)+"heap?gc=1")
	for _, function := range requiredCalls {
		if !strings.Contains(allocators, function) {
			t.Errorf("%s was not called", function)
		}
	}
	requireHashing(t, c.Others(leader)[0])
}

func pprofURL(t *testing.T, n *cluster.Node) string {
	return "http://" + n.Do(t, "CONFIG", "GET", "http-addr").Elems[1].Str + "/debug/pprof/"
}

// requireHashing samples a node's CPU while it looks up a long key, since xxhash does not allocate.
func requireHashing(t *testing.T, n *cluster.Node) {
	const lookUps = "local key = string.rep('x', 1000000) .. '{k}' for i = 1, 20 do redis.call('EXISTS', key) end"
	n.Do(t, "SET", "{k}", "v")
	ctx, cancel := context.WithCancel(t.Context())
	var load sync.WaitGroup
	defer load.Wait()
	defer cancel()
	load.Go(func() {
		for ctx.Err() == nil {
			_, _ = cluster.Do(n.Addr, "EVAL_RO", lookUps, "0") // only a load
		}
	})
	cluster.Poll(t, time.Minute, "a call of xxhash", func() error {
		if !strings.Contains(profileText(t, pprofURL(t, n)+"profile?seconds=1"), "github.com/cespare/xxhash/v2.Sum64") {
			return errors.New("no sample has one")
		}
		return nil
	})
}
