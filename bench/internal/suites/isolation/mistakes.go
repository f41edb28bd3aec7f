package isolation

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// mistake is what a careless client does, after prepare has stored the data for it.
type mistake struct {
	name          string
	maxMemory     int // MB
	prepare, make func(*offender)
}

const million = 1_000_000

func megabytes(n int) string { return strings.Repeat("x", n<<20) }

func storeBlob(o *offender) { o.send(command("SET", "blob", megabytes(1))) }

// storeList returns a function that stores a list of n numbers.
func storeList(n int) func(*offender) {
	return func(o *offender) {
		o.send(each(n/1000, func(i int) []string {
			args := []string{"RPUSH", "list"}
			for j := range 1000 {
				args = append(args, strconv.Itoa((i*1000+j)*7919%n))
			}
			return args
		}))
	}
}

func storeKeys(o *offender) {
	o.send(each(million, func(i int) []string { return []string{"SET", fmt.Sprint("key:", i), "1"} }))
}

func clients(n int, p pipeline) []pipeline { return slices.Repeat([]pipeline{p}, n) }

func mistakes() []mistake {
	return slices.Concat(largeReplies(), fanOut(), largeWrites(), hiddenGrowth(), slowCommands(), slowTransactions(), keptByTheNode(), backlogs(), backlogsWithoutRedis())
}

func largeReplies() []mistake {
	set, gets := command("SET", "k", "1"), repeated(200, "GET", "blob")
	return []mistake{
		{"a pipeline of one SET and 200 GETs of 1 MB", 64, storeBlob, func(o *offender) { o.send(set.then(gets)) }},
		{"that pipeline on 100 connections, never read", 64, storeBlob, func(o *offender) { o.sendUnread(clients(100, set.then(gets))...) }},
		{"the same commands in a transaction", 64, storeBlob, func(o *offender) { o.send(command("MULTI").then(set).then(gets).then(command("EXEC"))) }},
		{"MGET of 500 values of 1 MB, never read", 64, storeBlob, func(o *offender) {
			o.sendUnread(command(append([]string{"MGET"}, slices.Repeat([]string{"blob"}, 500)...)...))
		}},
		{"1,400 LRANGEs of 20,000 elements, never read", 64, storeList(20_000), func(o *offender) { o.sendUnread(repeated(1400, "LRANGE", "list", "0", "-1")) }},
		{"XRANGE of 200,000 entries", 64, storeStream(10, 1), func(o *offender) { o.send(command("XRANGE", "stream", "-", "+")) }},
		{"XREADGROUP of 200,000 entries", 64, storeStream(10, 1), func(o *offender) {
			o.send(command("XREADGROUP", "GROUP", "0", "worker", "STREAMS", "stream", ">"))
		}},
		{"30 clients each LRANGE 500,000 elements", 64, storeList(500_000), func(o *offender) { o.send(clients(30, command("LRANGE", "list", "0", "-1"))...) }},
	}
}

func fanOut() []mistake {
	return []mistake{
		{"100 subscribers stop reading 60 MB of messages", 64, nil, func(o *offender) {
			for i := range 100 {
				o.leaveUnread(command("PSUBSCRIBE", "news"+strings.Repeat("*", i+1)))
			}
			o.send(repeated(60_000, "PUBLISH", "news", strings.Repeat("x", 1000)))
		}},
		{"a message of 5 MB for 100 subscribers", 64, nil, func(o *offender) {
			for range 100 {
				o.leaveUnread(command("SUBSCRIBE", "news"))
			}
			o.sendUnread(command("PUBLISH", "news", megabytes(5)))
		}},
		{"100 clients each XREAD BLOCK 50,000 entries", 64, func(o *offender) {
			o.send(repeated(50_000, "XADD", "stream", "*", "field", "value"))
		}, func(o *offender) { o.send(clients(100, command("XREAD", "BLOCK", "0", "STREAMS", "stream", "0"))...) }},
	}
}

func largeWrites() []mistake {
	return []mistake{
		{"two SETs of 50 MB", 256, nil, func(o *offender) { o.send(repeated(2, "SET", "big", megabytes(50))) }},
		{"a SET of 50 MB on a small node", 64, nil, func(o *offender) { o.send(command("SET", "big", megabytes(50))) }},
		{"20 clients each SET 12 MB", 64, nil, func(o *offender) { o.send(clients(20, command("SET", "big", megabytes(12)))...) }},
		{"a pipeline of 200 SETRANGEs at 10 MB", 64, nil, func(o *offender) {
			o.send(each(200, func(i int) []string { return []string{"SETRANGE", fmt.Sprint("k", i), "10000000", "x"} }))
		}},
		{"32 clients each ZADD 50,000 members", 256, nil, bulkLoad},
		{"a million new locks", 64, nil, func(o *offender) {
			o.send(each(million, func(i int) []string {
				if o.redis {
					return []string{"SET", fmt.Sprint("order:", i), "worker", "NX", "PX", "86400000"}
				}
				return []string{"LOCK", fmt.Sprint("order:", i), "worker", "86400000"}
			}))
		}},
	}
}

func bulkLoad(o *offender) {
	var members []string
	for i := range 50_000 {
		members = append(members, strconv.Itoa(i*7919%100003), fmt.Sprint("user:", i))
	}
	var loads []pipeline
	for i := range 32 {
		loads = append(loads, command(append([]string{"ZADD", fmt.Sprint("z", i)}, members...)...))
	}
	o.send(loads...)
}

func slowCommands() []mistake {
	return []mistake{
		{"a script that fills a table", 64, nil, func(o *offender) {
			o.send(command("EVAL", "local t = {} while true do t[#t+1] = ARGV[1] .. #t end", "0", strings.Repeat("x", 10_000)))
		}},
		{"8 clients each send an endless script twice", 64, nil, func(o *offender) { o.send(clients(8, repeated(2, "EVAL", "while true do end", "0"))...) }},
		{"8 clients each send an endless read-only script", 64, nil, func(o *offender) { o.send(clients(8, command("EVAL_RO", "while true do end", "0"))...) }},
		{"KEYS on a million keys", 256, storeKeys, func(o *offender) { o.send(command("KEYS", "*")) }},
		{"SORT of a million elements", 256, storeList(million), func(o *offender) { o.send(command("SORT", "list")) }},
		{"DEL of a list of a million elements", 256, storeList(million), func(o *offender) { o.send(command("DEL", "list")) }},
		{"LEASE REVOKE with 150,000 members", 256, storeLeased, func(o *offender) {
			if o.redis {
				o.send(command("DEL", "pool"))
			} else {
				o.send(command("LEASE", "REVOKE", o.lease))
			}
		}},
		{"DEL of a million keys", 256, storeKeys, func(o *offender) {
			args := []string{"DEL"}
			for i := range million {
				args = append(args, fmt.Sprint("key:", i))
			}
			o.send(command(args...))
		}},
	}
}

func storeLeased(o *offender) {
	var head []string
	if !o.redis {
		granted, err := dial(o.t, o.addr).Do("LEASE", "GRANT", "600000")
		if err != nil || granted.IsError() {
			o.t.Fatalf("LEASE GRANT: %v %s", err, granted.Str)
		}
		o.lease, head = granted.Str, []string{"LEASE", "DO", granted.Str}
	}
	o.send(each(150_000, func(i int) []string { return append(head, "SADD", "pool", fmt.Sprint("member:", i)) }))
}

// storeStream returns a function that stores 200,000 entries, and consumer groups named from 0.
func storeStream(fields, groups int) func(*offender) {
	return func(o *offender) {
		add := []string{"XADD", "stream", "*"}
		for i := range fields {
			add = append(add, fmt.Sprint("f", i), strconv.Itoa(i))
		}
		o.send(repeated(200_000, add...))
		o.send(each(groups, func(i int) []string { return []string{"XGROUP", "CREATE", "stream", strconv.Itoa(i), "0"} }))
	}
}

func hiddenGrowth() []mistake {
	return []mistake{
		{"75 COPYs of a 4 MB hash, then a restart", 64, func(o *offender) {
			o.send(each(4000, func(i int) []string { return []string{"HSET", "prices", strconv.Itoa(i), strings.Repeat("v", 1000)} }))
		}, func(o *offender) {
			o.send(each(75, func(i int) []string { return []string{"COPY", "prices", fmt.Sprint("prices:", i)} }))
			o.restart = true
		}},
		{"12 consumer groups never XACK 200,000 entries", 64, storeStream(1, 12), func(o *offender) {
			o.send(each(12*200, func(i int) []string {
				return []string{"XREADGROUP", "GROUP", strconv.Itoa(i / 200), "worker", "COUNT", "1000", "STREAMS", "stream", ">"}
			}))
		}},
	}
}

func slowTransactions() []mistake {
	store := func(o *offender) {
		for _, key := range []string{"a", "b"} {
			o.send(each(100_000, func(i int) []string { return []string{"ZADD", key, strconv.Itoa(i), fmt.Sprint("user:", i)} }))
		}
	}
	reads, exec := command("MULTI").then(repeated(500, "ZINTERCARD", "2", "a", "b")), command("EXEC")
	return []mistake{
		{"a MULTI of 500 ZINTERCARDs and an INCR", 64, store, func(o *offender) { o.send(reads.then(command("INCR", "n")).then(exec)) }},
		{"a MULTI of 500 ZINTERCARDs at the leader", 64, store, func(o *offender) {
			o.addr = o.leader
			o.send(reads.then(exec))
		}},
		{"a MULTI of 500 ZINTERCARDs beside a tracking client", 64, func(o *offender) {
			store(o)
			o.leaveUnread(command("CLIENT", "TRACKING", "ON"))
		}, func(o *offender) { o.send(reads.then(exec)) }},
	}
}
