package crossgroup

import (
	"math/rand/v2"
	"strconv"
	"time"

	"coordd/bench/internal/load"
	"coordd/internal/testing/testrig/cluster"
	"coordd/resp"
)

// entries counts the log entries of all groups for work that changes groups often.
func (b benchmark) entries() {
	keys := newKeyspace("entries")
	pipeline := func(n int, commands func(seq string) [][]string) func([]string) int {
		return func(addrs []string) int {
			var all [][]string
			for i := range n {
				all = append(all, commands(strconv.Itoa(i+1))...)
			}
			load.Dial(b.B, addrs[0]).Exchange(all...)
			return 1
		}
	}
	b.Table(1, "log entries | six groups | one group")
	for _, row := range []struct {
		name string
		run  func(addrs []string) (units int)
	}{
		{"pipeline of 1,000 ONCE SETs", pipeline(1000, func(seq string) [][]string {
			return [][]string{{"ONCE", "setter", seq, "0", "SET", keys.any(), "1"}}
		})},
		{"pipeline of 100 one-key scripts", pipeline(100, func(string) [][]string {
			return [][]string{{"EVAL", "return redis.call('INCR', KEYS[1])", "1", keys.any()}}
		})},
		{"pipeline of 100 one-key transactions", pipeline(100, func(string) [][]string {
			return [][]string{{"MULTI"}, {"INCR", keys.any()}, {"EXEC"}}
		})},
		{"LPUSH and ONCE BRPOP on three queues, one worker", func(addrs []string) int { return b.jobs(addrs[:1]) }},
		{"the same with a worker on each node", b.jobs},
	} {
		count := func(addrs []string, groups int) float64 {
			before := b.logLength(addrs[0], groups)
			units := row.run(addrs)
			return float64(b.logLength(addrs[0], groups)-before) / float64(units)
		}
		b.Row("%s | %.1f | %.1f", row.name, count(b.coordd, groups), count(b.oneGroup, 1))
	}
}

// logLength includes the entries that delete the records of finished transactions.
func (b benchmark) logLength(addr string, groups int) (entries uint64) {
	time.Sleep(400 * time.Millisecond)
	for g := range groups {
		state, err := (&cluster.Node{Addr: addr}).Raft(g + 1)
		b.Check(err)
		entries += state.Applied
	}
	return entries
}

// jobs pushes one job at a time for workers that are blocked, one at each address.
func (b benchmark) jobs(addrs []string) (jobs int) {
	queues, done := newKeyspace("queue").pick(3, 3), make(chan resp.Reply)
	for _, addr := range addrs {
		conn, err := cluster.Dial(addr)
		b.Check(err)
		defer conn.Close()
		go func() { // ends with conn
			for seq, session := 1, strconv.Itoa(rand.Int()); ; seq++ {
				reply, err := conn.Do("ONCE", session, strconv.Itoa(seq), strconv.Itoa(seq-1), "BRPOP", queues[0], queues[1], queues[2], "0")
				if err != nil {
					return
				}
				done <- reply
			}
		}()
	}
	for ; jobs < b.Size(150); jobs++ {
		time.Sleep(10 * time.Millisecond)
		load.Do(b.B, addrs[0], "LPUSH", queues[jobs%len(queues)], "job")
		if reply := <-done; len(reply.Elems) != 2 {
			b.Fatalf("BRPOP: %q", reply.Str)
		}
	}
	return jobs
}
