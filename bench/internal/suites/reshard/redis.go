package reshard

import (
	"strconv"
	"time"

	"coordd/bench/internal/system"
	"coordd/ring"
)

// redis moves the keys of coordd's second group between two Redis masters, which have no
// replicas and no persistence. Both systems pick the lower half of the slots.
func (b benchmark) redis() {
	slots := b.Size(ring.Slots / 2)
	want := len(selectKeys(b.data, func(key string) bool { return int(ring.SlotOf(key)) < slots }))
	for _, pipeline := range []string{"10", "1000"} { // 10 is the default
		nodes := system.RedisCluster(2, 1, 0, "--appendonly", "no").Start(b.B).Nodes
		from, to := nodes[0], nodes[1]
		b.data.Write(b, from.Addr)
		began := time.Now()
		b.Exec("redis-cli", "--cluster", "reshard", from.Addr, "--cluster-yes", "--cluster-slots", strconv.Itoa(slots), "--cluster-pipeline", pipeline,
			"--cluster-from", from.Do("CLUSTER", "MYID").Str, "--cluster-to", to.Do("CLUSTER", "MYID").Str)
		took := time.Since(began)
		if moved := int(to.Do("DBSIZE").Int); moved != want {
			b.Fatalf("redis-cli moved %d of %d keys", moved, want)
		}
		b.Row("`redis-cli --cluster reshard --cluster-pipeline %s`, no replicas, in memory | %d keys in %.1f s", pipeline, want, took.Seconds())
	}
}
