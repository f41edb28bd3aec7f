package follow

import (
	"fmt"
	"strings"
	"testing"

	"coordd/cmd/coordd/internal/migrate"
	"coordd/internal/testing/testport"
)

// startRedisCluster returns two masters. Keys tagged {b} and {c} are on the first, {a} and {d}
// on the second.
func startRedisCluster(t *testing.T) (low, high node) {
	var nodes [2]node
	var busPort string
	for i, slots := range []string{"0 8191 16383 16383", "8192 16382"} {
		busPort = fmt.Sprint(testport.Free(t, 1))
		nodes[i] = startRedis(t, "--cluster-enabled", "yes", "--cluster-port", busPort)
		nodes[i].do(fmt.Sprintf("CLUSTER SET-CONFIG-EPOCH %d; CLUSTER ADDSLOTSRANGE %s", i+1, slots))
	}
	nodes[0].do("CLUSTER MEET " + strings.Replace(nodes[1].addr, ":", " ", 1) + " " + busPort)
	for _, n := range nodes {
		n.await("CLUSTER INFO", "cluster_state:ok")
	}
	return nodes[0], nodes[1]
}

func TestRedisClusterSource(t *testing.T) {
	t.Parallel()
	low, high := startRedisCluster(t)
	target := startCoordd(t)
	low.do("SET b 1; SET c 1;" + library("f"))
	high.do("SET a 1; SET d 1;" + library("f"))
	wantCopyError := func(part string) {
		t.Helper()
		if _, err := Copy(t.Context(), copyConfig(t, low.addr, target.addr), false); err == nil || !strings.Contains(err.Error(), part) {
			t.Errorf("error = %v, want %q", err, part)
		}
	}

	target.do("SET a mine")
	wantCopyError("shard " + high.addr + ": the data cannot be imported")
	target.want("DEL a; DBSIZE", "0")
	low.do(library("g"))
	high.do(library("g") + "|--changed")
	wantCopyError(`library "g" differs between the shards`)
	for _, opts := range []migrate.Options{{Replace: true}, {SkipExisting: true}} {
		cfg := copyConfig(t, low.addr, target.addr)
		cfg.Options = opts
		if _, err := Copy(t.Context(), cfg, true); err != nil {
			t.Errorf("with %+v: %v", opts, err)
		}
	}
	high.do("FUNCTION DELETE g;" + strings.Replace(library("g"), "name=g", "name=h", 1))
	wantCopyError(`of another shard`)
	low.do("FUNCTION DELETE g")
	high.do("FUNCTION DELETE h")
	target.want("DBSIZE", "0")
	if report, err := Copy(t.Context(), copyConfig(t, low.addr, target.addr), false); err != nil || report.Keys != 4 || report.Functions != 1 {
		t.Fatalf("report %+v, error %v", report, err)
	}
	target.want("MGET a b c d", "1,1,1,1,")

	target.do("FLUSHALL; SET mine 1")
	j := start(t, high.addr, target.addr).following()
	// SORT is not replayed, so its keys are read from two slots of one shard.
	high.do("FLUSHALL; RPUSH {a}in 2 1; RPUSH {d}in 4 3; SORT {a}in STORE {a}out; SORT {d}in STORE {d}out")
	low.do("INCR b")
	j.wantEqual()
	target.want("MGET a b c", ",2,1,")
	target.want("LRANGE {d}out 0 -1", "3,4,")
	if v := j.result; v.Keys != 6 || v.OtherKeys != 1 || v.Functions != 1 {
		t.Errorf("result %+v", v)
	}

	target.do("FLUSHALL")
	j = start(t, low.addr, target.addr).following()
	low.do("CLUSTER SETSLOT 0 MIGRATING " + high.do("CLUSTER MYID"))
	j.wantError("slots are moving")
	wantCopyError("slots are moving")
}
