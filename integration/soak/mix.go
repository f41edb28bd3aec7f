package main

import (
	"fmt"
	"strconv"
	"strings"

	"coordd/resp"
)

// What the clients work on. All of it is bounded, so that the data are level soon.
const (
	keys     = 10_000
	counters = 100
	lists    = 50
	sets     = 20
	members  = 100 // that a set may have
	locks    = 200
	queues   = 20
	pools    = 10
	channels = 20
	waits    = 5      // lists that waiting clients pop from
	lifetime = 30_000 // ms at most, of a key that goes by itself
	lease    = 10_000 // ms, of locks and reservations
)

// A turn is a few commands that belong together.
type turn struct {
	name   string
	weight int // how often it is taken, among all
	take   func(w *worker)
}

var mix = []turn{
	{"SET", 20, func(w *worker) { w.Do("SET", w.key("key", keys), w.value()) }},
	{"SET PX", 10, func(w *worker) {
		w.Do("SET", w.key("mortal", keys), w.value(), "PX", strconv.Itoa(1+w.Rand.IntN(lifetime)))
	}},
	{"GET", 15, func(w *worker) { w.Do("GET", w.key("key", keys)) }},
	{"INCR", 10, func(w *worker) { w.Do("INCR", w.key("counter", counters)) }},
	{"LPUSH RPOP", 8, func(w *worker) {
		list := w.key("list", lists)
		w.Do("LPUSH", list, w.value())
		w.Do("RPOP", list)
	}},
	{"SADD SREM", 6, func(w *worker) {
		set := w.key("set", sets)
		w.Do("SADD", set, w.key("member", members))
		w.Do("SREM", set, w.key("member", members))
	}},
	{"LOCK UNLOCK", 6, func(w *worker) {
		lock := w.key("lock", locks)
		if w.Do("LOCK", lock, w.Name, strconv.Itoa(lease)).Kind == resp.IntKind {
			w.Do("UNLOCK", lock, w.Name)
		}
	}},
	{"RESERVE ACK", 6, func(w *worker) {
		queue := w.key("queue", queues)
		w.Do("LPUSH", queue, w.value())
		if item := w.Do("RESERVE", queue, w.Name, "PX", strconv.Itoa(lease)); len(item.Elems) == 3 {
			w.Do("ACK", queue, strconv.FormatInt(item.Elems[0].Int, 10))
		}
	}},
	{"PICK", 3, func(w *worker) { w.Do("PICK", w.key("pool", pools)) }},
	{"PICK LEAST", 3, func(w *worker) {
		pool := w.key("pool", pools)
		if pick := w.Do("PICK", pool, "LEAST", "PX", strconv.Itoa(lease)); len(pick.Elems) == 2 {
			w.Do("PICKDONE", pool, strconv.FormatInt(pick.Elems[1].Int, 10))
		}
	}},
	{"EVAL", 4, func(w *worker) {
		w.Do("EVAL", `redis.call('INCR', KEYS[1]) return redis.call('GET', KEYS[1])`, "1", w.key("counter", counters))
	}},
	{"PUBLISH", 4, func(w *worker) { w.Do("PUBLISH", w.key("channel", channels), w.value()) }},
	{"MULTI", 3, func(w *worker) {
		key := "{" + w.key("pair", counters) + "}" // braces: both are in one group
		w.Do("MULTI")
		w.Do("INCR", key+":count")
		w.Do("SET", key+":last", w.Name)
		w.Do("EXEC")
	}},
	{"LPUSH for BLPOP", 2, func(w *worker) { w.Do("LPUSH", w.key("wait", waits), w.value()) }},
}

// key draws one of n names.
func (w *worker) key(of string, n int) string { return fmt.Sprintf("%s:%d", of, w.Rand.IntN(n)) }

// value draws 1 to 256 bytes.
func (w *worker) value() string { return strings.Repeat("v", 1+w.Rand.IntN(256)) }

// draw gives the place of the next turn in mix.
func (w *worker) draw() int {
	n := w.Rand.IntN(mixWeight)
	for i := range mix {
		if n -= mix[i].weight; n < 0 {
			return i
		}
	}
	panic("the weights are more than their sum")
}

var mixWeight = func() (sum int) {
	for _, t := range mix {
		sum += t.weight
	}
	return sum
}()

// prepare gives the commands after which all keys are there that do not go by themselves.
func prepare() (all [][]string) {
	value := strings.Repeat("v", 128)
	for i := range keys {
		all = append(all, []string{"SET", fmt.Sprintf("key:%d", i), value})
	}
	for i := range pools {
		pool := []string{"SADD", fmt.Sprintf("pool:%d", i)}
		for m := range 10 {
			pool = append(pool, fmt.Sprintf("member:%d", m))
		}
		all = append(all, pool)
	}
	return all
}
