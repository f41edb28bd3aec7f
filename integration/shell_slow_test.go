package integration

import (
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"coordd/integration/internal/rig"
	"coordd/internal/testing/testrig/cluster"
)

// runSlowScript returns after a script that has held up the node for at least d.
func runSlowScript(t *testing.T, node *cluster.Node, d time.Duration) {
	const script = `redis.call("SET", KEYS[1], 1) local x = 0 for i = 1, tonumber(ARGV[1]) do x = x + 1 end return 1`
	db := redis.NewClient(&redis.Options{Addr: node.Addr, ReadTimeout: shellWithin})
	defer db.Close()
	for loops := 10e6; ; {
		began := time.Now()
		if err := db.Eval(t.Context(), script, []string{"work"}, int64(loops)).Err(); err != nil {
			t.Fatal(err)
		}
		took := time.Since(began)
		if took >= d {
			return
		}
		loops *= 1.3 * float64(d) / float64(took)
	}
}

func TestShellHoldsOutlastASlowCommand(t *testing.T) {
	cluster.ReleaseOnly(t) // it occupies a core, and its TTL is too short for a busy machine
	const ttl = 2 * time.Second
	node := rig.SingleNode(t, "--script-max-steps", "10000000000", "--request-timeout", "1m")
	start := func(args ...string) shellCommand {
		return startShell(t, node, slices.Concat(args, []string{"--ttl", ttl.String(), "--", "sh", "-c", "echo started; exec sleep 600"})...)
	}
	var holders []shellCommand
	for _, args := range []string{
		"lock plain", "lock tried --wait 0", "lock graceful --grace 1s", "lock impatient --timeout 100ms",
		"lock kept --min-hold 1h", "lock kept-briefly --min-hold 4s", "lock other --db 3",
		"register web a", "register web b --timeout 100ms", "register web detached --weight 2",
	} {
		holder := start(strings.Fields(args)...)
		holder.await("started")
		holders = append(holders, holder)
	}
	waiter := start("lock", "plain")
	awaitReply(t, node, "LOCKINFO plain", "waiting 1")
	awaitReply(t, node, "ZCARD web", "= 3")
	node.Do(t, "ZADD", "web", "5", "detached")

	runSlowScript(t, node, 4*ttl) // the shorter --min-hold ends meanwhile

	holders[0].signal(syscall.SIGKILL)
	waiter.await("started") // so holds expire again
	awaitReply(t, node, "ZSCORE web detached", "= 5")
	for _, holder := range holders[1:] {
		holder.signal(syscall.SIGTERM)
		holder.expectExit(128 + int(syscall.SIGTERM))
		if strings.Count(holder.Output(), "registered") > 1 {
			t.Errorf("a member expired: %s", holder.Output())
		}
	}
}
