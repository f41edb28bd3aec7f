package crossgroup

import (
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	"coordd/store"
)

func TestWritersWaitOnlyOnceForLaggingReplicas(t *testing.T) {
	lines := maps.Clone(countsOfKeys)
	lines[`EVAL "local k=KEYS[1] for i=1,4 do k=redis.call('get',k) or '@c'..i end return redis.call('del',KEYS[1],k)" 1 @anone`] = "0"
	for line, want := range lines {
		for _, version := range []int{store.OldestFeatureVersion, store.LatestFeatureVersion} {
			inRig(t, fmt.Sprint(line, " ", version), func(r *rig) {
				r.version = version
				r.plain("SET @ajob 1")
				for group := range 3 {
					r.Host(group, true)
					r.cluster.DelayReads(group, maxLocalWait*5/4) // a listing without holds reads three times within its timeout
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
