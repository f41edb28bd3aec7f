package integration

import (
	"fmt"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"coordd/integration/internal/rig"
	"coordd/internal/testing/short"
	"coordd/internal/testing/testrig/cluster"
)

const dashboardWeb = "../server/internal/dashboard/web"

// Chromium watches one node while a leader, then the quorum, then that node is lost.
// COORDD_SCREENSHOTS names an absolute directory for pictures of each step.
func TestDashboardInBrowser(t *testing.T) {
	short.Skip(t)
	node, chromium := cluster.Require(t, "node", "nodejs"), cluster.Require(t, "chromium", "chromium")
	cluster.Require(t, "npm", "npm")
	t.Parallel()
	if diag := rig.InstallNodeModules(dashboardWeb); diag != "" {
		t.Fatal(diag)
	}
	c := cluster.New(t, cluster.Options{Binary: rig.Binary(t), Args: []string{"--groups", "3", "--cluster-secret-file", writeSecret(t, firstSecret)}})
	addr := fmt.Sprintf("127.0.0.1:%d", cluster.FreePorts(t, 1))
	watched := c.Nodes[2]
	watched.Args = append(watched.Args, "--http-addr", addr, "--dns-addr", "127.0.0.1:0", "--backup-dir", t.TempDir())
	c.StartAll(t)
	rig.WaitKnown(t, c, 3) // every node leads a group
	c.WaitUpgraded(t)
	startShell(t, watched, "lock", "--min-hold", "1h", "--wait", "1m", "nightly", "--", "true").expectExit(0)

	admin, waiter, seeder := watched.Dial(t), watched.Dial(t), watched.Dial(t)
	runAll(t, waiter, []string{"PING"}) // logged in before a password is set
	runAll(t, seeder, []string{"PING"})
	seedDashboard(t, admin, watched.Do(t, "LEASE", "GRANT", "7200000", "NAME", "web-4").Str)
	if err := waiter.Send("LOCK", "invoices", "billing-2", "3600000", "WAIT", "0"); err != nil {
		t.Fatal(err)
	}
	var traffic sync.WaitGroup
	t.Cleanup(traffic.Wait)
	traffic.Go(func() {
		for tick := time.Tick(10 * time.Millisecond); t.Context().Err() == nil; <-tick {
			if _, err := admin.Do("INCR", "visits"); err != nil {
				return
			}
		}
	})

	args := []string{"browser-test.js", chromium, "http://" + addr + "/", "viewer-password", os.Getenv("COORDD_SCREENSHOTS")}
	alive := c.Nodes
	cluster.Converse(t, cluster.Spec{Name: "browser", Path: node, Args: args, Dir: dashboardWeb}, rig.ScriptWithin, func(request string) string {
		if request == "seed" {
			seedLongTexts(t, seeder)
			return ""
		}
		if request == "partition" { // the node that is left gets no sign of it
			alive[0].Pause(t)
			alive = alive[1:]
			return ""
		}
		victim := alive[0]
		alive = alive[1:]
		victim.Kill(t)
		return victim.Addr
	})
}

func seedDashboard(t *testing.T, c *cluster.Client, lease string) {
	t.Helper()
	cmds := [][]string{{"LOCK", "<img src=x>\xff", "worker-7", "3600000"}, {"LOCK", strings.Repeat("long", 5000), "worker-8", "3600000"}}
	cmds = append(cmds, []string{"SCHEDULE", "mail", "report", "CRON", "30 7 1 1 *", "TZ", "Europe/Berlin", "SKIPIFPENDING"})
	cmds = append(cmds, []string{"POOLFAIL", "payments", "10.0.3.1:80", "<b>status 503"})
	for line := range strings.Lines(`LOCK invoices billing-1 3600000
		LOCK catalog web-1 3600000 SHARED
		LOCK catalog web-2 3600000 SHARED
		LOCK exports batch-1 3600000 PERMITS 4
		ZADD backends 3 10.0.0.1:80 1 10.0.0.2:80 2 10.0.0.3:80
		PICKMARK backends 10.0.0.3:80 DOWN
		EXPIREMEMBER backends 10.0.0.2:80 3600
		SADD svc:api 10.0.1.1:80
		SADD caches 10.0.2.1:80
		ZADD payments 1 10.0.3.2:80 1 10.0.3.3:80
		PEXPIREMEMBER payments 10.0.3.2:80 1
		POOLDRAIN payments 10.0.3.3:80 REASON kernel-upgrade
		PICKMARK payments 10.0.3.3:80 DOWN REASON timeouts
		QUEUEPUSH thumbnails photo-17
		QUEUEPUSH images photo-15
		ZADD svc:odd 0 10.0.4.1:80 inf 10.0.4.2:80
		RESERVE bulk-mail mailer-3 PX 3600000
		LPUSH images photo-16
		RESERVE images resizer-1 PX 3600000
		QUEUEPAUSE images
		LPUSH mail welcome:ann receipt:bob reset:cy
		RESERVE mail mailer-1 PX 3600000 COUNT 2
		SCHEDULE mail <i>digest DELAY 3600000 EVERY 86400000 ID daily
		SCHEDULE mail sweep DELAY 0 EVERY 500 ID sweep SKIPIFPENDING
		LPUSH {mail}:dead bad-address
		LEASE GRANT 3600000 NAME <b>worker-9
		LEASE DO ` + lease + ` SET status:web-4 up
		LEASE DO ` + lease + ` ZADD frontends 1 10.0.0.4:80
		POOLDECLARE frontends
		LEASE DO ` + lease + ` LOCK cache-warmer web-4 0
		ACL SETUSER viewer on >viewer-password %R~* +@read +info +cluster|status
		ACL SETUSER default >admin-password
		` + strings.Repeat("PICK backends\n", 40) + "SELECT 1") {
		cmds = append(cmds, strings.Fields(line))
	}
	const fail = `redis.call('RPUSH', 'mail', 'invite:dee')
		return redis.call('NACK', 'mail', redis.call('RESERVE', 'mail', 'mailer-2', 'PX', 1000, 'MAXTRIES', 1)[1], 'ERROR', '<b>550 no such mailbox\n\tat send')`
	cmds = append(cmds, []string{"SELECT", "0"}, []string{"EVAL", fail, "1", "mail"}, []string{"SELECT", "1"})
	cmds = append(cmds, []string{"POOLFAIL", "web", "10.0.5.1:80", "refused"}, []string{"ACL", "SETUSER", "reader", "on", ">viewer-password", "%R~*", "+@read"})
	for i := range 300 {
		cmds = append(cmds, []string{"SADD", fmt.Sprint("web-", i), "a"}, []string{"POOLDECLARE", fmt.Sprint("web-", i)})
		cmds = append(cmds, []string{"LOCK", fmt.Sprint("order:", i), "shop", "3600000"})
	}
	runAll(t, c, cmds...)
}

// seedLongTexts fills database 2 with names, payloads and reasons that have no place to wrap.
func seedLongTexts(t *testing.T, c *cluster.Client) {
	t.Helper()
	long := strings.Repeat("W", 250)
	runAll(t, c, []string{"ACL", "SETUSER", long, "on", ">pw", "~*", "+@all"}, []string{"AUTH", long, "pw"}, []string{"SELECT", "2"})
	lease, err := c.Do("LEASE", "GRANT", "3600000", "NAME", long)
	if err != nil {
		t.Fatal(err)
	}
	const fail = `return redis.call('NACK', KEYS[1], redis.call('RESERVE', KEYS[1], ARGV[1], 'PX', 1000, 'MAXTRIES', 1)[1], 'ERROR', ARGV[1])`
	cmds := [][]string{{"RPUSH", "q" + long, long, long}, {"EVAL", fail, "1", "q" + long, long}}
	for line := range strings.Lines(`ZADD p? 1234.5678 ?
		PICK p? LEAST
		PICKMARK p? ? DOWN REASON ?
		POOLDRAIN p? ? REASON ?
		POOLFAIL p? absent ?
		RESERVE q? ? PX 3600000
		SCHEDULE q? ? CRON @daily TZ America/Argentina/Buenos_Aires SKIPIFPENDING ID ?
		LEASE DO ` + lease.Str + ` LOCK l? ? 0`) {
		cmds = append(cmds, strings.Fields(strings.ReplaceAll(line, "?", long)))
	}
	runAll(t, c, cmds...)
}

func runAll(t *testing.T, c *cluster.Client, cmds ...[]string) {
	t.Helper()
	for _, args := range cmds {
		if err := c.Send(args...); err != nil {
			t.Fatal(err)
		}
	}
	for _, args := range cmds {
		if reply, err := c.Receive(); err != nil || reply.IsError() {
			t.Fatalf("%s: %s %v", args[0], reply.Str, err)
		}
	}
}
