package main

import (
	"fmt"
	"strconv"
	"time"
)

// Beside those who work there are clients that wait, that listen, and that come and
// go: what a server keeps of a client must go with it, in whatever way it left.
const (
	waitersPerNode  = 2
	visitorsPerNode = 3
	visitEvery      = 100 * time.Millisecond // of one visitor, at the most
	longestWait     = 500 * time.Millisecond // of a command that waits
	longestListen   = 2 * time.Second
)

// waitForItem pops what a worker pushes.
func (w *worker) waitForItem() {
	item := w.DoUntimed("BLPOP", w.key("wait", waits), w.seconds())
	if len(item.Elems) == 2 {
		w.popped.Add(1)
	} else if w.Connected() {
		w.timedOut.Add(1)
	}
}

// seconds draws a time-out.
func (w *worker) seconds() string {
	return strconv.FormatFloat(0.01+longestWait.Seconds()*w.Rand.Float64(), 'f', 3, 64)
}

// subscribe receives messages for a while, and disconnects.
func (w *worker) subscribe() {
	w.DoUntimed("SUBSCRIBE", w.key("channel", channels), w.key("channel", channels))
	w.messages.Add(w.Listen(time.Duration(w.Rand.Int64N(int64(longestListen)))))
}

// A visit is a client that comes, does something, and is gone. It leaves by itself at
// the end, so most leave something behind that the server has to clear up.
type visit struct {
	name string
	pay  func(w *worker)
}

var visits = []visit{
	{"PING, QUIT", func(w *worker) { w.DoUntimed("PING"); w.DoUntimed("QUIT") }},
	{"a GET", func(w *worker) { w.DoUntimed("GET", w.key("key", keys)) }},
	{"MULTI without EXEC", func(w *worker) {
		w.DoUntimed("MULTI")
		w.DoUntimed("SET", w.key("key", keys), w.value())
	}},
	{"WATCH without MULTI", func(w *worker) { w.DoUntimed("WATCH", w.key("counter", counters)) }},
	{"CLIENT TRACKING in RESP3", func(w *worker) {
		w.DoUntimed("HELLO", "3")
		w.DoUntimed("CLIENT", "TRACKING", "ON")
		w.DoUntimed("GET", w.key("counter", counters))
	}},
	{"SUBSCRIBE, PSUBSCRIBE", func(w *worker) {
		w.DoUntimed("SUBSCRIBE", w.key("channel", channels))
		w.Send("PSUBSCRIBE", w.key("channel", channels)+"*")
	}},
	{"BLPOP to its end", func(w *worker) { w.DoUntimed("BLPOP", w.key("nothing", waits), w.seconds()) }},
	{"BLPOP, gone before", func(w *worker) { w.Send("BLPOP", w.key("nothing", waits), "600") }},
	{"RESERVE, gone before", func(w *worker) { w.Send("RESERVE", w.key("nothing", waits), w.Name, "PX", "10000", "BLOCK", "600000") }},
	{"LOCK, gone before", func(w *worker) {
		lock := fmt.Sprintf("visited:%d", w.Rand.IntN(visitedLocks))
		w.DoUntimed("LOCK", lock, w.Name, strconv.Itoa(int(longestWait.Milliseconds())))
		w.Send("LOCK", lock, w.Name+" again", "1000", "WAIT", "600000")
	}},
	{"half a command", func(w *worker) {
		w.Write([]byte("*2\r\n$3\r\nGET\r\n$100\r\nkey"))
	}},
}

// visitedLocks are few: who waits for one in vain has gone before it is free.
const visitedLocks = 10

// visit makes one random visit.
func (w *worker) visit() {
	i := w.Rand.IntN(len(visits))
	visits[i].pay(w)
	w.visited[i].Add(1)
	// What was sent last has often arrived by then, and sometimes not.
	w.Sleep(time.Duration(w.Rand.Int64N(int64(visitEvery) / 2)))
	w.Disconnect()
	w.Sleep(time.Duration(w.Rand.Int64N(int64(visitEvery) / 2)))
}
