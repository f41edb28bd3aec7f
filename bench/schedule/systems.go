package main

import (
	"regexp"
	"strconv"
	"time"

	"coordd/integration/cluster"
	"coordd/resp"
)

// system is a running cluster with a way to schedule.
type system struct {
	name  string
	addrs []string
	// add and remove return commands. at is in Unix ms.
	add    func(list, id, item string, at int64) [][]string
	remove func(list, id string) [][]string
	polled bool
}

func (b *benchmark) coordd() system {
	return system{
		name: "coordd", addrs: b.StartCoordd(b.binary),
		add: func(list, id, item string, at int64) [][]string {
			return [][]string{{"SCHEDULE", list, item, "AT", strconv.FormatInt(at, 10), "ID", id}}
		},
		remove: func(list, id string) [][]string { return [][]string{{"UNSCHEDULE", list, id}} },
	}
}

func (b *benchmark) redis() system {
	return system{
		name: "Redis", addrs: []string{b.StartRedis()}, polled: true,
		add: func(list, id, item string, at int64) [][]string {
			return [][]string{{"HSET", list + ":items", id, item}, {"ZADD", list + ":due", strconv.FormatInt(at, 10), id}}
		},
		remove: func(list, id string) [][]string {
			return [][]string{{"ZREM", list + ":due", id}, {"HDEL", list + ":items", id}}
		},
	}
}

const pollScript = `local ids = redis.call('ZRANGEBYSCORE', KEYS[1] .. ':due', 0, ARGV[1], 'LIMIT', 0, 500)
if #ids > 0 then
	redis.call('LPUSH', KEYS[1], unpack(redis.call('HMGET', KEYS[1] .. ':items', unpack(ids))))
	redis.call('HDEL', KEYS[1] .. ':items', unpack(ids))
	redis.call('ZREM', KEYS[1] .. ':due', unpack(ids))
end
return #ids`

// poll pushes the due items of a list every millisecond until stop is called, if the system needs that.
func (b *benchmark) poll(s system, list string) (stop func()) {
	if !s.polled {
		return func() {}
	}
	conn, done := b.dial(s.addrs[0]), make(chan struct{})
	go func() {
		defer conn.Close()
		for tick := time.Tick(time.Millisecond); ; {
			select {
			case <-done:
				return
			case <-tick:
				b.do(conn, "EVAL", pollScript, "1", list, strconv.FormatInt(time.Now().UnixMilli(), 10))
			}
		}
	}()
	return func() { done <- struct{}{} }
}

func (b *benchmark) dial(addr string) *cluster.Client {
	conn, err := cluster.Dial(addr)
	if err != nil {
		b.Fatal(err)
	}
	return conn
}

func (b *benchmark) do(conn *cluster.Client, args ...string) resp.Reply {
	reply, err := conn.Do(args...)
	if err != nil || reply.IsError() {
		b.Fatalf("%s: %q, error %v", args[0], reply.Str, err)
	}
	return reply
}

// memory returns used_memory and used_memory_rss of the first node, after a garbage collection.
func (b *benchmark) memory(s system) (bytes [2]float64) {
	conn := b.dial(s.addrs[0])
	defer conn.Close()
	b.do(conn, "SAVE") // a snapshot in progress keeps old copies of what has changed
	b.do(conn, "MEMORY", "PURGE")
	info := b.do(conn, "INFO", "memory").Str
	for i, match := range regexp.MustCompile(`used_memory(?:_rss)?:(\d+)`).FindAllStringSubmatch(info, len(bytes)) {
		bytes[i], _ = strconv.ParseFloat(match[1], 64) // digits
	}
	return bytes
}
