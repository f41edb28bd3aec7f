package integration

import (
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"coordd/integration/internal/rig"
	"coordd/integration/internal/stall"
	"coordd/internal/testing/short"
	"coordd/internal/testing/testrig/cluster"
)

// The short form of the overload; COORDD_OVERLOAD_SECONDS makes it the long one.
const (
	overloadClients     = 300
	overloadClientsLong = 1000
	overloadTime        = 5 * time.Second
	overloadPipeline    = 64
	overloadValue       = 200 // bytes
	overloadMemory      = 1 << 30
	slowReaders         = 20
)

// Beyond these limits the machine can cause an election whatever the clients do.
const (
	electionStall = 250 * time.Millisecond // half the default heartbeat timeout
	electionShare = 0.5                    // of all CPU time, used by other processes
)

func overload(t *testing.T) (clients int, run time.Duration) {
	t.Helper()
	text := os.Getenv("COORDD_OVERLOAD_SECONDS")
	if text == "" {
		return overloadClients, overloadTime
	}
	seconds, err := strconv.Atoi(text)
	if err != nil || seconds < 1 {
		t.Fatalf("COORDD_OVERLOAD_SECONDS=%q is not a number of seconds", text)
	}
	return overloadClientsLong, time.Duration(seconds) * time.Second
}

// More is asked for than can be committed, by clients that never wait for one
// reply before the next request, and by some that read none: nothing fails, no
// node takes more and more memory, nobody is taken for dead, and afterwards all
// is as before.
func TestOverload(t *testing.T) {
	short.Skip(t)
	count, run := overload(t)
	raiseFileLimit(t, uint64(3*count+1000))
	c := cluster.Start(t, cluster.Options{Binary: rig.Binary(t)})
	term, clock := termOf(t, c), rig.DetectStalls(t)
	othersBefore, totalBefore := otherCPUTime(t, c)
	c.Nodes[0].Do(t, "SETRANGE", "large", fmt.Sprint(1<<20-1), "x")
	for i := range slowReaders {
		conn := c.Nodes[i%len(c.Nodes)].Dial(t)
		go conn.Write([]byte(strings.Repeat("GET large\r\n", 10_000))) // ends with the connection
	}

	var clients sync.WaitGroup
	var replies atomic.Int64
	failed := make(chan error, count)
	stop := make(chan struct{})
	for i := range count {
		conn := c.Nodes[i%len(c.Nodes)].Dial(t)
		conn.Timeout = time.Minute
		clients.Go(func() {
			if err := pour(conn, i, stop, &replies); err != nil {
				failed <- err
			}
		})
	}
	most := watchMemory(t, c, run)
	close(stop)
	clients.Wait()
	close(failed)
	for err := range failed {
		t.Error(err)
	}
	t.Logf("%d clients, %v: %d writes answered, a node held %d MB at most", count, run, replies.Load(), most>>20)
	if most > overloadMemory {
		t.Errorf("a node held %d MB", most>>20)
	}
	others, total := otherCPUTime(t, c)
	share, stall := float64(others-othersBefore)/float64(max(total-totalBefore, 1)), clock.Longest()
	t.Logf("other processes used %.0f%% of the CPUs; the longest stall was %v", 100*share, stall)
	if now := termOf(t, c); now != term && share < electionShare && stall < electionStall {
		t.Errorf("the term was %s and is %s: there was an election", term, now)
	}
	calm(t, c, clock)
	c.RequireEqual(t, 1)
}

// pour writes pipelines, one behind the other, until it is told to stop, and
// then reads all that is owed.
func pour(conn *cluster.Client, client int, stop <-chan struct{}, replies *atomic.Int64) error {
	var pipeline []byte
	for i := range overloadPipeline {
		pipeline = cluster.AppendCommand(pipeline, "SET", fmt.Sprintf("k%d:%d", client, i), strings.Repeat("x", overloadValue))
	}
	for {
		select {
		case <-stop:
			return nil
		default:
		}
		if err := conn.Write(pipeline); err != nil {
			return err
		}
		for range overloadPipeline {
			reply, err := conn.Receive()
			if err != nil || reply.Str != "OK" {
				return fmt.Errorf("client %d: SET answers %q %v", client, reply.Str, err)
			}
			replies.Add(1)
		}
	}
}

// watchMemory returns the most that any node held during a time.
func watchMemory(t *testing.T, c *cluster.Cluster, run time.Duration) (most int64) {
	t.Helper()
	for end := time.Now().Add(run); time.Now().Before(end); time.Sleep(100 * time.Millisecond) {
		for _, n := range c.Nodes {
			held, err := cluster.ResidentBytes(n.Process().PID())
			if err != nil {
				t.Fatal(err)
			}
			most = max(most, held)
		}
	}
	return most
}

// otherCPUTime returns two running totals: the CPU time that went to anything but
// this process and the cluster, and all CPU time including idle time.
func otherCPUTime(t *testing.T, c *cluster.Cluster) (others, total time.Duration) {
	t.Helper()
	stat, err := os.ReadFile("/proc/stat")
	if err != nil {
		t.Fatal(err)
	}
	const tick = 10 * time.Millisecond
	var user, nice, system, idle, iowait, irq, softirq, steal time.Duration
	if _, err := fmt.Sscan(strings.TrimPrefix(string(stat), "cpu"), &user, &nice, &system, &idle, &iowait, &irq, &softirq, &steal); err != nil {
		t.Fatalf("/proc/stat: %v", err)
	}
	ours, err := cluster.CPUTime(os.Getpid())
	if err != nil {
		t.Fatal(err)
	}
	for _, used := range cpuTimes(t, c) {
		ours += used
	}
	busy := (user + nice + system + irq + softirq + steal) * tick
	return busy - ours, busy + (idle+iowait)*tick
}

// termOf is the term of the first group, by its leader.
func termOf(t *testing.T, c *cluster.Cluster) string {
	t.Helper()
	info, err := c.Leader(t).Info("raft")
	if err != nil {
		t.Fatal(err)
	}
	_, rest, _ := strings.Cut(info["raft_group_1"], "term=")
	term, _, _ := strings.Cut(rest, ",")
	return term
}

// calm requires that writes are answered as if nothing had been.
func calm(t *testing.T, c *cluster.Cluster, clock *stall.Detector) {
	t.Helper()
	const samples = 200
	var took, adjusted []time.Duration
	for i := range samples {
		began, sent := time.Now(), clock.Elapsed()
		c.Nodes[i%len(c.Nodes)].Do(t, "SET", "calm", fmt.Sprint(i))
		took = append(took, time.Since(began))
		adjusted = append(adjusted, clock.Elapsed()-sent)
	}
	slices.Sort(took)
	slices.Sort(adjusted)
	p99 := took[samples*99/100]
	t.Logf("afterwards a write takes %v, %v at the 99th percentile", took[samples/2], p99)
	if adjusted[samples*99/100] > slowestReply {
		t.Errorf("afterwards a write takes %v", p99)
	}
}
