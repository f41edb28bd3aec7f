package crossgroup

import (
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	"coordd/internal/features"
)

func TestWritersWaitOnlyOnceForLaggingReplicas(t *testing.T) {
	lines := maps.Clone(countsOfKeys)
	lines[`EVAL "local k=KEYS[1] for i=1,4 do k=redis.call('get',k) or '@c'..i end return redis.call('del',KEYS[1],k)" 1 @anone`] = "0"
	for line, want := range lines {
		for _, version := range []int{features.Oldest, features.Latest} {
			inRig(t, fmt.Sprint(line, " ", version), func(r *rig) {
				r.version = version
				r.plain("SET @ajob 1")
				for group := range 3 {
					r.Host(group, true)
					r.cluster.DelayReads(group, 2*maxLocalWait)
				}
				reply := r.start(line)
				for end := time.Now().Add(requestTimeout); time.Now().Before(end); time.Sleep(300 * time.Millisecond) {
					began := time.Now()
					r.newNode().check("DEL @anone @bnone", "0")
					if waited := time.Since(began); waited > maxLocalWait {
						r.Errorf("another node waited for %v", waited)
					}
				}
				if got := reply(); !strings.HasPrefix(got, want) {
					r.Errorf("got %s", got)
				}
			})
		}
	}
}

func TestALaggingReplicaIsReadOnceItHasCaughtUp(t *testing.T) {
	const lag = 3 * maxLocalWait / 2
	for body, want := range map[string]string{
		"local k='@c1' for i=1,1000 do k=redis.call('get',k) end return k":                                           "@c1001",
		"local c,n='0',0 repeat local p=redis.call('scan',c,'COUNT',1) c=p[1] n=n+#p[2] until c=='0' return '@c'..n": "@c1000",
	} {
		inRig(t, body, func(r *rig) {
			r.fill(1000, "SET @c# @c+")
			for group := range 3 {
				r.Host(group, true)
			}
			r.cluster.DelayReads(2, lag)
			r.leaderTrip = 10 * time.Millisecond
			r.check(`EVAL "`+body+`" 1 @a`, want)
		})
	}
}

// Keys that had expired at the leader would return otherwise.
func TestTheReplicaReachesTheLastReadOfTheLeader(t *testing.T) {
	const lag = 3 * maxLocalWait / 2
	inRig(t, "", func(r *rig) {
		r.cluster.DelayReads(0, lag)
		reader := replicas{Coordinator: r.Coordinator, ctx: r.Context(), localWait: new(localWait)}
		if local, err := reader.localReplica(r.Context(), 0); err != nil || local.engine != nil {
			r.Fatalf("a lagging replica is read (error: %v)", err)
		}
		leaderRead := time.Now().UnixMilli()
		time.Sleep(lag)
		local, err := reader.localReplica(r.Context(), 0)
		if err != nil || local.engine == nil || local.now < leaderRead {
			r.Errorf("the replica is at %d after a read at %d (error: %v)", local.now, leaderRead, err)
		}
	})
}

func TestLargeValuesAreCopiedIfTheReplicaKeepsLagging(t *testing.T) {
	inRig(t, "", func(r *rig) {
		r.expect("SETRANGE @abig 100000 x", "100001")
		r.cluster.DelayReads(0, 5*maxLocalWait/4)
		r.check(`EVAL "return redis.call('append',KEYS[1],'y')" 2 @abig @bn`, "100002")
	})
}
