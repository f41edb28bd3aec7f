package isolation

import (
	"fmt"
	"slices"
	"strings"

	"coordd/internal/testing/testrig/cluster"
	"coordd/resp"
)

const (
	noMistake   = "none: a full cache with 2,000 subscribers, 2,000 workers and a watch"
	manyBlocked = "9,000 clients in BLPOP beside a full cache"
)

// manyConnections has the mistakes whose connections count in the sizing rule.
var manyConnections = map[string]int{noMistake: 4000, manyBlocked: 9000}

func manyClients() []mistake {
	return []mistake{
		{noMistake, 64, fillCache, ordinaryWork},
		{manyBlocked, 64, fillCache, func(o *offender) {
			for range manyConnections[manyBlocked] {
				o.leaveUnread(command("PING").then(command("BLPOP", "jobs", "0")))
			}
			o.send(cacheWrites(cacheKeys, cacheKeys/2))
		}},
		{"one SUBSCRIBE of 250,000 channels beside a full cache", 64, fillCache, func(o *offender) {
			o.send(subscription(0, 250_000))
		}},
		{"500 clients each SUBSCRIBE to 1,000 channels beside a full cache", 64, fillCache, func(o *offender) {
			for i := range 500 {
				o.leaveUnread(subscription(i*1000, 1000))
			}
		}},
	}
}

func subscription(first, channels int) pipeline {
	args := []string{"SUBSCRIBE"}
	for i := range channels {
		args = append(args, fmt.Sprint("user:", first+i))
	}
	return command(args...)
}

func cacheWrites(first, count int) pipeline {
	return each(count, func(i int) []string { return []string{"SET", fmt.Sprint("key:", first+i), strings.Repeat("v", 500)} })
}

const cacheKeys = 130_000 // more than fit

func fillCache(o *offender) {
	o.send(command("CONFIG", "SET", "maxmemory-policy", "allkeys-lru"))
	o.send(cacheWrites(0, cacheKeys))
}

// ordinaryWork replaces the whole cache. Meanwhile every subscriber gets messages, every worker jobs, and the watch all changes.
func ordinaryWork(o *offender) {
	const each, rounds = 2000, 20
	check := func(reply resp.Reply, err error) resp.Reply {
		o.note(reply, err)
		if !o.redis && (err != nil || reply.IsError()) {
			o.t.Fatalf("ordinary work got %q (error: %v)", reply.Str, err)
		}
		return reply
	}
	var subscribers, workers []*cluster.Client
	for range each {
		subscriber := dial(o.t, o.addr)
		check(subscriber.Do("SUBSCRIBE", "news"))
		subscribers, workers = append(subscribers, subscriber), append(workers, dial(o.t, o.addr))
	}
	watcher, cursor := dial(o.t, o.addr), "$"
	for round := range rounds {
		for _, worker := range workers {
			_ = worker.Write(command("BLPOP", "jobs", "0").bytes) // the read sees the failure too
		}
		for more := !o.redis; more; {
			page := check(watcher.Do("CHANGES", "PREFIX", "key:", "FROM", cursor))
			cursor, more = page.Elems[0].Str, len(page.Elems[1].Elems) > 0
		}
		o.send(cacheWrites(cacheKeys+round*cacheKeys/rounds, cacheKeys/rounds))
		o.send(repeated(each, "RPUSH", "jobs", "job"), command("PUBLISH", "news", "text"))
		for _, c := range slices.Concat(workers, subscribers) {
			if len(check(c.Receive()).Elems) == 0 { // Redis has refused or evicted a job
				return
			}
		}
	}
}
