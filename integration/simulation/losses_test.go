package simulation

import (
	"fmt"
	"log"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"coordd/client"
	"coordd/integration/internal/sim"
)

// logLines is the output of a logger.
type logLines struct {
	mu    sync.Mutex // guards lines
	lines []string
}

func (l *logLines) Write(line []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.lines = append(l.lines, strings.TrimSpace(string(line)))
	return len(line), nil
}

func (l *logLines) expect(t *testing.T, patterns ...string) {
	t.Helper()
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.lines) != len(patterns) {
		t.Errorf("logged %q, want %q", l.lines, patterns)
	}
	for _, pattern := range patterns {
		if !replyMatches(strings.Join(l.lines, "\n"), "..."+pattern+"...") {
			t.Errorf("logged %q, want a line with %q", l.lines, pattern)
		}
	}
	l.lines = nil
}

func TestTheGoClientNamesItsHoldsAndLogsTheirLosses(t *testing.T) {
	simulate(t, 1, "", func(t *testing.T, c *sim.Cluster) {
		ctx, conn, lines := t.Context(), connect(t, c.Nodes[0]), new(logLines)
		db := dialClient(t, c.Nodes[0], c.DialContext)
		defer time.Sleep(time.Minute) // renewals must end before the simulation does
		defer db.Close()
		errorLog := log.New(lines, "", 0)
		host, _ := os.Hostname()
		process := fmt.Sprintf("%s:%d:", host, os.Getpid())
		hold := func() (*client.Lease, *client.Lock) {
			lease, err := client.Grant(ctx, db, client.LeaseConfig{ErrorLog: errorLog})
			if err != nil {
				t.Fatal(err)
			}
			lock, _ := client.Acquire(ctx, db, "leased", client.LockConfig{Lease: lease, ErrorLog: errorLog})
			_, _ = client.NewElection(db, "leader", client.ElectionConfig{ErrorLog: errorLog}).Campaign(ctx)
			conn.expect("LEASE INFO "+lease.ID(), "[id ... name "+process+"...]")
			conn.expect("LOCKINFO leased", "[owner "+process+"...]")
			conn.expect("LOCKINFO leader", "[owner "+process+"...]")
			return lease, lock
		}
		lease, lock := hold()
		_, _ = lock.Unlock(), lease.Revoke()
		conn.expect("DEL leader", ":1")
		time.Sleep(5 * time.Second)
		lines.expect(t, `lost the leadership of "leader": the server no longer has it`)

		hold()
		c.Nodes[0].Kill(t)
		time.Sleep(10 * time.Second)
		lines.expect(t, `lost lease "`+process, `lost lock "leased"`, `lost the leadership of "leader": no renewal was confirmed within its TTL of 10s`)
	})
}

func TestANodeLogsWhyItStartsAnElection(t *testing.T) {
	for cause, depose := range map[string]func(*testing.T, *sim.Cluster){
		"the leader's process has ended": func(t *testing.T, c *sim.Cluster) { c.Leader(t).Kill(t) },
		"no heartbeat from a leader":     func(t *testing.T, c *sim.Cluster) { c.Isolate(sim.MachineOf(c.Leader(t))) },
		"the leader is handing over":     func(t *testing.T, c *sim.Cluster) { c.MakeLeader(t, c.Others(c.Leader(t))[0]) },
	} {
		t.Run(cause, func(t *testing.T) {
			simulate(t, 3, "", func(t *testing.T, c *sim.Cluster) {
				awaitSpreadLeaders()
				before := len(c.Log())
				depose(t, c)
				time.Sleep(failoverTime)
				if logged := c.Log()[before:]; !replyMatches(logged, `...level=INFO msg="starting an election" group=... cause="`+cause+`"...`) {
					t.Errorf("the nodes logged:\n%s", logged)
				}
			})
		})
	}
}

// A node that has restarted should get its groups back. But a new leader confirms no renewal until it has applied its
// log, and a slow command can enter that while a transfer is being prepared.
func TestLeadersSpreadOnlyBetweenSlowCommands(t *testing.T) {
	simulate(t, 3, "--groups 3", func(t *testing.T, c *sim.Cluster) {
		awaitSpreadLeaders()
		setRoundTrip(c, 100*time.Millisecond)
		db, returning := dialClient(t, c.Nodes[0], c.DialContext), c.Nodes[2]
		defer db.Close()
		var holders []*goHolder
		for _, key := range keysOfGroups(3) {
			h := &goHolder{db: db}
			if err := h.acquire(t.Context(), "lock", key+"lock", 4*time.Second); err != nil {
				t.Fatal(err)
			}
			defer h.close()
			holders = append(holders, h)
		}
		leads := func() (n int) {
			for group := 1; group <= 3; group++ {
				if r, _ := returning.Raft(group); r.Role == "leader" {
					n++
				}
			}
			return n
		}
		returning.Stop(t)
		returning.Start(t)
		returning.WaitReady(t)
		var stops []func()
		for i, key := range keysOfGroups(3) {
			stops = append(stops, startSlowCommands(t, c.Nodes[0], 0, slowScript(key, 6*time.Second+time.Duration(i+1)*37*time.Millisecond)))
		}
		time.Sleep(3 * time.Minute)
		for _, stop := range stops {
			stop()
		}
		time.Sleep(time.Minute) // failed transfers have backed off
		for i, h := range holders {
			if h.lost() || h.lock.Unlock() != nil {
				t.Errorf("the lock in group %d was lost", i+1)
			}
		}
		if n := leads(); n != 1 {
			t.Errorf("the restarted node leads %d groups", n)
		}
	})
}
