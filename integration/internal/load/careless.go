package load

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"coordd/resp"
)

// Careless has clients of a node pipeline large reads and load in bulk, until stop is called. Unless
// steps is 0, it also sets script-max-steps to that and runs endless scripts. Other clients may be
// delayed, but must see no error.
func (w *Workload) Careless(node, steps int) (stop func()) {
	mistakes := []func(*worker, string) bool{readMuch, loadInBulk, loadInBulk}
	if steps > 0 {
		mistakes = append(mistakes, func(c *worker, key string) bool { return loopForever(c, key, steps) })
	}
	stopped := make(chan struct{})
	var clients sync.WaitGroup
	for _, mistake := range mistakes {
		c := w.recruit(node, 1<<54)
		var err error
		if c.conn, err = w.Dial(w.addrs[node]); err != nil {
			continue // other faults may break the connections, now or later
		}
		clients.Go(func() {
			for mistake(c, fmt.Sprintf("{careless%d}", c.id)) {
				time.Sleep(min(10*w.ThinkTime, time.Second)) // leaves the test machine some CPU time
			}
		})
		clients.Go(func() {
			<-stopped
			c.conn.Close()
		})
	}
	return func() {
		close(stopped)
		clients.Wait()
	}
}

// readMuch alternates appends and large reads. Each read must show the append before it, and no later one.
func readMuch(c *worker, key string) (goOn bool) {
	const size = 200_000
	commands := [][]string{{"SET", key, strings.Repeat("x", size)}}
	for range 20 {
		commands = append(commands, []string{"APPEND", key, "y"}, []string{"GET", key})
	}
	replies, err := c.exchange(append(commands, []string{"DEL", key})...)
	if err != nil || slices.ContainsFunc(replies, resp.Reply.IsError) { // a write with an unknown outcome may still come
		return false
	}
	for i, args := range commands {
		evicted := c.Evicts && !strings.HasPrefix(replies[i].Str, "x")
		if want := size + i/2; args[0] == "GET" && len(replies[i].Str) != want && !c.StaleReads && !evicted {
			c.Fault("careless client: GET %s has %d bytes after %d appends, want %d", key, len(replies[i].Str), i/2, want)
			return false
		}
	}
	return true
}

func loadInBulk(c *worker, key string) (goOn bool) {
	zadd := []string{"ZADD", key}
	for i := range 10_000 {
		zadd = append(zadd, strconv.Itoa(i*7919%10007), fmt.Sprint("user:", i))
	}
	_, err := c.exchange(zadd, []string{"DEL", key})
	return err == nil
}

func loopForever(c *worker, key string, steps int) (goOn bool) {
	if reply, err := c.conn.Do("CONFIG", "SET", "script-max-steps", strconv.Itoa(steps)); err != nil || reply.IsError() {
		return false
	}
	script := []string{"EVAL", "redis.call('set', KEYS[1], 1) while true do end", "1", key}
	replies, err := c.exchange(script, script, []string{"EXISTS", key})
	if err == nil && replies[2].Int != 0 {
		c.Fault("careless client: an endless script was not undone")
	}
	return err == nil
}
