package integration

import (
	"compress/gzip"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"coordd/internal/testrig/cluster"
)

// requiredCalls do the work for which the project must use these four packages.
var requiredCalls = []string{
	"github.com/tidwall/redcon.ReadNextCommand",
	"github.com/tidwall/redcon.AppendBulkString",
	"github.com/hashicorp/raft.(*Raft).electSelf",
	"github.com/hashicorp/raft.(*Raft).dispatchLogs",
	"github.com/hashicorp/raft-boltdb/v2.(*BoltStore).Get",
	"github.com/hashicorp/raft-boltdb/v2.(*BoltStore).Set",
	"github.com/cespare/xxhash/v2.Sum64",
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

// A node's own profiles show what it calls. Every allocation is recorded; xxhash makes none, and
// appears in the CPU profile of large writes. A build with coverage would compile the server once more.
func TestDefaultClusterCallsRequiredPackages(t *testing.T) {
	slow(t)
	t.Parallel()
	c := cluster.New(t, cluster.Options{Binary: binary(t), Args: []string{"--pprof", "yes", "--http-addr", "127.0.0.1:0"}})
	leader := c.Nodes[0]
	leader.Env = append(leader.Env, "GODEBUG=memprofilerate=1")
	c.StartAll(t)
	c.WaitUpgraded(t)
	pprof := "http://" + leader.Do(t, "CONFIG", "GET", "http-addr").Elems[1].Str + "/debug/pprof/"
	awaitHTTPPage(t, nil, pprof+"heap?gc=1&debug=1", 200, "storage.mergeKeys") // until then its votes are kept for a rollback
	leader.Admin(t, "drain", leader.Addr)                                      // so that it has to win an election
	leader.Admin(t, "undrain", leader.Addr)
	for _, n := range c.Others(leader) {
		leader.Admin(t, "drain", n.Addr)
	}
	leader.Do(t, strings.Fields("DEL"+strings.Repeat(" k", 60))...) // parsing allocates only for many arguments
	value, missing := strings.Repeat("x", 1<<20), slices.Clone(requiredCalls)
	cluster.Poll(t, time.Minute, "a call of each function", func() error {
		written := make(chan struct{})
		go func() {
			defer close(written)
			for began := time.Now(); time.Since(began) < time.Second; {
				_, _ = cluster.Do(leader.Addr, "SET", "large", value) // only a load
			}
		}()
		called := profileText(t, pprof+"profile?seconds=1") + profileText(t, pprof+"heap?gc=1")
		<-written
		missing = slices.DeleteFunc(missing, func(name string) bool { return strings.Contains(called, name) })
		if len(missing) > 0 {
			return fmt.Errorf("not called: %s", missing)
		}
		return nil
	})
}
