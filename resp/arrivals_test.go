package resp

import (
	"net"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestArrivalsKeepBurstsTogether(t *testing.T) {
	const maxPart = 100 * time.Millisecond
	for name, test := range map[string]struct {
		gap, pause time.Duration // within a burst of 10 reads, and between bursts
		want       []int
	}{
		"bursts":         {time.Millisecond, 3 * time.Millisecond, []int{20, 20, 20, 20, 20, 20}},
		"distant bursts": {0, time.Second, slices.Repeat([]int{10}, 12)},
		"no pause":       {time.Millisecond, 0, []int{100, 20}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { // all sleeps are simulated
				var a arrivals
				for range 12 {
					for range 10 {
						a.add(1, maxPart)
						time.Sleep(test.gap)
					}
					time.Sleep(test.pause)
				}
				var sizes []int
				for _, part := range a.parts {
					sizes = append(sizes, part.size)
				}
				if !slices.Equal(sizes, test.want) {
					t.Errorf("got parts of %v, want %v", sizes, test.want)
				}
			})
		})
	}
}

func TestSlowPipelineKeepsBackpressure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // all sleeps are simulated
		const after = 100 * time.Millisecond
		ln, finish := &brokenListener{conn: make(chan net.Conn), closed: make(chan struct{})}, make(chan struct{})
		s := NewServer(ln, Limits{}, &player{serve: func(c *Conn, _ []Command) {
			c.SetAuthenticated(true)
			<-finish
		}})
		s.ReadAheadAfter = after
		runServer(t, s)
		conn, accepted := net.Pipe()
		ln.conn <- accepted
		go func() {
			for set := AppendCommand(nil, "SET", strings.Repeat("x", 1000)); ; {
				if _, err := conn.Write(set); err != nil {
					return
				}
			}
		}()
		for _, step := range []struct {
			wait time.Duration
			want uint64
		}{{after / 2, 0}, {2 * after, readSize}, {time.Minute, maxTimedInput}} {
			time.Sleep(step.wait)
			if read := s.stat.bytesIn.Load(); read < step.want || read > step.want+readSize/2 {
				t.Errorf("%v later, %d bytes are read, want about %d", step.wait, read, step.want)
			}
		}
		conn.Close()
		close(finish)
		time.Sleep(time.Minute) // for the last timers
	})
}
