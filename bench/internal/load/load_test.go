package load

import (
	"fmt"
	"math"
	"net"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"coordd/bench/internal/runner"
	"coordd/resp"
)

// serve answers commands on a port of its own until the test ends.
func serve(t *testing.T, answer func(args []resp.Reply) resp.Reply) []string {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { ln.Close() })
	go func() { // ends when the listener is closed
		for nc, err := ln.Accept(); err == nil; nc, err = ln.Accept() {
			go func() { // ends with the connection
				defer nc.Close()
				c := resp.NewClient(nc)
				for command, err := c.Receive(); err == nil; command, err = c.Receive() {
					_ = c.Write(answer(command.Elems).Append(nil, resp.RESP2)) // Receive flushes, and sees a failure
				}
			}()
		}
	}()
	return []string{ln.Addr().String()}
}

// expect runs f, whose failure must contain want. "" expects none.
func expect(t *testing.T, want string, f func(b *runner.B)) {
	t.Helper()
	if _, failures := runner.Try(t.Context(), runner.Options{}, f); !strings.Contains(failures, want) || want == "" && failures != "" {
		t.Errorf("failures %q, want %q", failures, want)
	}
}

func TestEachKeyIsWrittenOnce(t *testing.T) {
	const keys = 20_560
	for name, write := range map[string]func(b *runner.B, addrs []string){
		"Fill":    func(b *runner.B, addrs []string) { Fill(b, addrs[0], keys, SetKey) },
		"AddKeys": func(b *runner.B, addrs []string) { AddKeys(b, addrs[0], 0, 100); AddKeys(b, addrs[0], 100, keys) },
		"Run": func(b *runner.B, addrs []string) {
			if s := Set(16, Keyspace).Run(b, addrs, 7, Count(keys/16)); s.Operations != keys || s.PerSecond <= 0 || s.P99 < s.P50 {
				t.Errorf("%d operations, %v a second, p50 %v, p99 %v", s.Operations, s.PerSecond, s.P50, s.P99)
			}
		},
	} {
		var seen sync.Map
		var written atomic.Int64
		addrs := serve(t, func(args []resp.Reply) resp.Reply {
			for i := 1; i < len(args); i += 2 {
				if _, again := seen.LoadOrStore(args[i].Str, true); again {
					return resp.Error("ERR written twice")
				}
				written.Add(1)
			}
			return resp.OK
		})
		expect(t, "", func(b *runner.B) { write(b, addrs) })
		if written.Load() != keys {
			t.Errorf("%s wrote %d keys, want %d", name, written.Load(), keys)
		}
	}
}

// A server that does nothing must not look fast.
func TestRepliesWithoutEffectFail(t *testing.T) {
	for _, reply := range []resp.Reply{resp.Null, resp.NullArray, resp.Int(0), resp.Array(resp.Null), resp.Error("ERR no")} {
		addrs := serve(t, func([]resp.Reply) resp.Reply { return reply })
		expect(t, "SET replied", func(b *runner.B) { Set(1, 1).Run(b, addrs, 3, For(time.Hour)) })
	}
	addrs := serve(t, func([]resp.Reply) resp.Reply { return resp.Error("OOM no memory") })
	expect(t, "OOM", func(b *runner.B) { Fill(b, addrs[0], 3, SetKey) })
	if _, err := exec.LookPath("redis-benchmark"); err == nil {
		expect(t, "OOM", func(b *runner.B) { RedisBenchmark(b, addrs, 1, "INCR", "n")(500, 0) })
	}
}

func TestLimits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const length = 9500 * time.Microsecond
		clients := slices.Repeat([]Op{func(int) { time.Sleep(time.Millisecond) }}, 2)
		expect(t, "", func(b *runner.B) {
			for _, more := range []Limit{Count(20), For(length), While(b, func() { time.Sleep(length) })} {
				if s := Closed(b, clients, more); s.Operations != 20 || s.PerSecond != 2000 || s.P99 != 1 {
					t.Errorf("%+v", s)
				}
			}
		})
	})
}

// A closed loop would record one slow request here, and a p99 of zero.
func TestOpenLoopCountsRequestsBehindAStall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		expect(t, "", func(b *runner.B) {
			stall := sync.OnceFunc(func() { time.Sleep(100 * time.Millisecond) })
			if s := Open(b, []Op{func(int) { stall() }}, Every(time.Now(), time.Millisecond), Count(1000)); s.Operations != 1000 || s.P99 != 90 {
				t.Errorf("%d requests, p99 %v", s.Operations, s.P99)
			}
		})
	})
	expect(t, "refused", func(b *runner.B) { Open(b, []Op{func(int) { b.Fatal("refused") }}, Poisson(1000), For(time.Hour)) })
}

func TestHandoffTimesEachChange(t *testing.T) {
	var mu sync.Mutex
	expect(t, "", func(b *runner.B) {
		if s := Handoff(b, slices.Repeat([]Lock{{mu.Lock, mu.Unlock}}, 10), 250); s.Operations != 250 {
			t.Errorf("%d handoffs", s.Operations)
		}
	})
}

func TestShortTurnsAreNotCounted(t *testing.T) {
	var sizes []int
	expect(t, "the rate is +Inf", func(b *runner.B) {
		rates := []float64{1000, 2000, 2000, 2200, math.Inf(1)}
		turn := Pace(b, 100, func(operations int, _ time.Duration) Sample {
			sizes = append(sizes, operations)
			return Sample{Operations: operations, PerSecond: rates[len(sizes)-1]}
		})
		for _, want := range rates[2:] {
			if got := turn(3 * time.Second).PerSecond; got != want {
				t.Errorf("rate %v, want %v", got, want)
			}
		}
	})
	if want := []int{100, 3000, 6000, 6000, 6600}; !slices.Equal(sizes, want) {
		t.Errorf("sizes %v, want %v", sizes, want)
	}
}

func TestParseCSV(t *testing.T) {
	const header = `"test","rps","p50_latency_ms","p99_latency_ms"` + "\n"
	const row, figures = `"SET","81300.81","0.527","1.111"` + "\n", "81300.81 0.527 1.111 <nil>"
	for out, want := range map[string]string{
		"WARNING: Could not fetch server CONFIG\n" + header + row:                     figures,
		header + strings.Replace(row, "SET", `EVALSHA 1 {"name":"mail","to":"a"}`, 1): figures,
		header:                          "a header and one row",
		header + row + row:              "a header and one row",
		`"x","y"` + "\n" + `"SET","1"`:  "6.2 or newer",
		header + `"SET","fast","1","1"`: "invalid syntax",
	} {
		if s, err := parseCSV(out); !strings.Contains(fmt.Sprint(s.PerSecond, s.P50, s.P99, err), want) {
			t.Errorf("%q: %+v, error %v, want %s", out, s, err, want)
		}
	}
}
