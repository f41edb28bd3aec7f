package failover

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redis/go-redis/v9"
)

// What a dial reaches, other than a process with a positive number.
const (
	hangingDial = -1 // as in a TLS handshake with a frozen node
	fullNode    = -2
)

// startBehind returns a client whose dials reach the processes in first, and then those in later in turn.
// The first dial is the Monitor's.
func startBehind(t *testing.T, first, later []int) (db *redis.Client, dials *atomic.Int64) {
	dials = new(atomic.Int64)
	dial := func(ctx context.Context, _ string) (net.Conn, error) {
		n := int(dials.Add(1) - 1)
		process := later[n%len(later)]
		if n < len(first) {
			process = first[n]
		}
		if process == hangingDial {
			<-ctx.Done()
			return nil, ctx.Err()
		}
		own, server := net.Pipe()
		go serveAs(server, process) // ends with own
		return own, nil
	}
	m, err := Start(t.Context(), Config{Addrs: []string{"balancer:6379"}, Dial: dial, OnOutage: func(error) {}})
	if err != nil {
		t.Fatal(err)
	}
	db, sender := NewClient(m, redis.Options{Protocol: 2, DisableIdentity: true, ReadTimeout: -1})
	t.Cleanup(func() {
		db.Close()
		sender.Close()
	})
	return db, dials
}

// serveAs answers HELLO, GET and probes, and never BLPOP.
func serveAs(c net.Conn, process int) {
	for lines := bufio.NewScanner(c); lines.Scan(); {
		switch strings.ToUpper(lines.Text()) {
		case "HELLO":
			if process == fullNode {
				io.WriteString(c, "-ERR max number of clients reached\r\n")
				c.Close()
				return
			}
			fmt.Fprintf(c, "*2\r\n$2\r\nid\r\n:%d\r\n", process<<processShift+1)
		case "ROLE", "GET":
			fmt.Fprintf(c, "+%d\r\n", process)
		case "QUEUEFIND":
			io.WriteString(c, "-ERR wrong number of arguments\r\n")
		case "SENTINEL", "CLUSTER":
			io.WriteString(c, "-NOPERM hidden\r\n")
		}
	}
}

func TestAHangingDialIsAbandoned(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, _ := startBehind(t, []int{1, hangingDial}, []int{1})
		began := time.Now()
		err := db.Get(t.Context(), "key").Err()
		took := time.Since(began)
		if err != nil || took > (singleTicks+graceTicks+2)*probeInterval {
			t.Errorf("GET took %v (error: %v)", took, err)
		}
	})
}

// A command blocks at a process that the Monitor's probe does not reach.
func TestSearchForAProcessWithoutAProbe(t *testing.T) {
	const length = time.Minute
	for name, test := range map[string]struct {
		first, later []int
		wantClosed   bool
		maxDials     int64
	}{
		"it is found":     {[]int{1, 2}, []int{1, 3, 2}, false, 2 + dialsPerSearch},
		"it is not found": {[]int{1, 2}, []int{1, 3}, true, maxSearchDials},
		"it may be full":  {[]int{1, 2}, []int{1, 3, fullNode}, false, 2 * int64(length/time.Second)},
		"dials hang":      {[]int{1, 2}, []int{hangingDial}, false, maxSearchDials + 2*int64(length/time.Second)},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				db, dials := startBehind(t, test.first, test.later)
				var closed atomic.Bool
				go func() { // ends with db
					db.BLPop(Urgent.With(t.Context()), 0, "list") // without ONCE, so that it is not repeated
					closed.Store(true)
				}()
				time.Sleep(length) // in simulated time
				if closed.Load() != test.wantClosed || dials.Load() > test.maxDials {
					t.Errorf("after %d dials, its connection is closed: %v", dials.Load(), closed.Load())
				}
			})
		})
	}
}
