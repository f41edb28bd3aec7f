//go:build linux

package main

import (
	"fmt"
	"strconv"
	"strings"
	"sync"
	"time"

	"coordd/integration/cluster"
	"coordd/resp"
)

// clientFaults injure no node, so no other client may notice them.
var clientFaults = []fault{
	{name: "careless-client", what: "a client pipelines large reads, loads in bulk and runs endless scripts", make: (*run).carelessClient},
}

func (r *run) carelessClient() *injury {
	node := r.free()
	if node < 0 {
		return nil
	}
	n, stop := r.Nodes[node], make(chan struct{})
	key := fmt.Sprintf("{careless%d}", r.rand.Uint64())
	mistakes := []func(*cluster.Client, string) error{readMuch, loadInBulk, loadInBulk}
	if active, _, err := n.FeatureVersion(); err == nil && active >= 3 {
		mistakes = append(mistakes, loopForever)
	}
	var clients sync.WaitGroup
	for i, mistake := range mistakes {
		clients.Go(func() { r.repeatMistake(n.Addr, key+strconv.Itoa(i), mistake, stop) })
	}
	heal := func() {
		close(stop)
		clients.Wait()
	}
	return &injury{what: "through " + n.Name, lasts: r.between(shortest, usual), heal: heal}
}

// repeatMistake makes a mistake until stop is closed. Other faults may break the connection.
func (r *run) repeatMistake(addr, key string, mistake func(*cluster.Client, string) error, stop <-chan struct{}) {
	c, err := cluster.Dial(addr)
	if err != nil {
		return
	}
	finished := make(chan struct{})
	go func() {
		defer close(finished)
		for {
			if err := mistake(c, key); err != nil {
				if wrong, ok := err.(wrongReply); ok {
					r.Errorf("the careless client: %s", wrong)
				}
				return
			}
			time.Sleep(200 * time.Millisecond) // leaves the test machine some CPU time
		}
	}()
	<-stop
	c.Close()
	<-finished
}

type wrongReply string

func (w wrongReply) Error() string { return string(w) }

// pipeline sends commands at once, and returns their replies.
func pipeline(c *cluster.Client, cmds [][]string) ([]resp.Reply, error) {
	var raw []byte
	for _, args := range cmds {
		raw = resp.AppendCommand(raw, args...)
	}
	replies, err := make([]resp.Reply, len(cmds)), c.Write(raw)
	for i := 0; i < len(cmds) && err == nil; i++ {
		replies[i], err = c.Receive()
	}
	return replies, err
}

// readMuch alternates appends and large reads. Each read must show the append before it, and no later one.
func readMuch(c *cluster.Client, key string) error {
	cmds := [][]string{{"SET", key, strings.Repeat("x", 200_000)}}
	for range 20 {
		cmds = append(cmds, []string{"APPEND", key, "y"}, []string{"GET", key})
	}
	replies, err := pipeline(c, append(cmds, []string{"DEL", key}))
	for i := 0; i < len(cmds) && err == nil; i++ {
		if replies[i].IsError() { // a write with an unknown outcome may still come
			return fmt.Errorf("%s: %s", cmds[i][0], replies[i].Str)
		}
		if want := 200_000 + i/2; cmds[i][0] == "GET" && len(replies[i].Str) != want {
			return wrongReply(fmt.Sprintf("GET %s has %d bytes after %d appends, want %d", key, len(replies[i].Str), i/2, want))
		}
	}
	if err == nil && replies[len(cmds)].IsError() {
		return fmt.Errorf("DEL: %s", replies[len(cmds)].Str)
	}
	return err
}

func loadInBulk(c *cluster.Client, key string) error {
	zadd := []string{"ZADD", key}
	for i := range 10_000 {
		zadd = append(zadd, strconv.Itoa(i*7919%10007), fmt.Sprint("user:", i))
	}
	_, err := pipeline(c, [][]string{zadd, {"DEL", key}})
	return err
}

// loopForever lowers the step limit first: a long stall extends leases, which the checkers would report.
func loopForever(c *cluster.Client, key string) error {
	if reply, err := c.Do("CONFIG", "SET", "script-max-steps", "30000000"); err != nil || reply.IsError() {
		return err
	}
	script := []string{"EVAL", "redis.call('set', KEYS[1], 1) while true do end", "1", key}
	replies, err := pipeline(c, [][]string{script, script, {"EXISTS", key}})
	if err == nil && replies[2].Int != 0 {
		return wrongReply("an endless script was not undone")
	}
	return err
}
