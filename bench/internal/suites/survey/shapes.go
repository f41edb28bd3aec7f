package survey

import (
	"slices"
	"strconv"
	"strings"

	"coordd/bench/internal/load"
)

// shape is one kind of work. Its commands are separated by semicolons. In them, # stands for a number below count.
type shape struct {
	name  string
	work  string
	count int
	fill  string // runs once for each number, beforehand
}

// family is the shapes of a group of commands.
type family struct {
	name   string
	shapes []shape
}

// list returns n words. In the pattern, % stands for the number of each.
func list(n int, pattern string) string {
	var words []string
	for i := range n {
		words = append(words, strings.ReplaceAll(pattern, "%", strconv.Itoa(i)))
	}
	return strings.Join(words, " ")
}

// text returns a word of n bytes.
func text(n int) string { return strings.Repeat("coordination", n/12+1)[:n] }

var (
	arithmetic = load.NewScript(`local sum = 0 for i = 1, 3000 do sum = sum + i * 2 % 7 end return sum`)
	tables     = load.NewScript(`local t = {} for i = 1, 300 do t[#t + 1] = 'item' .. i end return #table.concat(t, ',')`)
	recursion  = load.NewScript(`local function fib(n) if n < 2 then return n end return fib(n - 1) + fib(n - 2) end return fib(14)`)
	json       = load.NewScript(`local job = cjson.decode(ARGV[1]) job.tries = job.tries + 1 return cjson.encode(job)`)
	calls      = load.NewScript(`redis.call('INCR', KEYS[1]) redis.call('PEXPIRE', KEYS[1], 60000) return redis.call('GET', KEYS[1])`)

	scripts = []load.Script{arithmetic, tables, recursion, json, calls}
)

func call(s load.Script, args string) string { return strings.Join(s.Call(args), " ") }

const many = 7000 // keys, or elements of a large collection

var short = "SET k# " + text(16)

func families() []family {
	return slices.Concat(stringFamilies(), collectionFamilies(), otherFamilies())
}

func stringFamilies() []family {
	bitmaps := "SET a " + text(130_000) + "; SET b " + text(90_000)
	sketches := "PFADD a " + list(40, "a#-%") + "; PFADD b " + list(40, "b#-%")
	return []family{
		{"string", []shape{
			{"SET", short, many, ""},
			{"SET with EX", short + " EX 600", many, ""},
			{"SET of 30 kB", "SET k# " + text(30_000), 50, ""},
			{"GET", "GET k#", many, short},
			{"GET of 7 kB", "GET k#", 50, "SET k# " + text(7000)},
			{"GET of 100 kB", "GET k#", 20, "SET k# " + text(100_000)},
			{"GET of 1.3 MB", "GET k#", 3, "SET k# " + text(1_300_000)},
			{"MGET of 100", "MGET " + list(100, "k%"), 100, short},
			{"MSET of 30", "MSET " + list(30, "k#-% value"), 200, ""},
			{"INCR", "INCR k#", many, ""},
			{"SETNX that fails", "SETNX k# other", many, short},
			{"SETRANGE and GETRANGE", "SETRANGE k 1#0 word; GETRANGE k # 9000", many, ""},
		}},
		{"bitmap", []shape{
			{"SETBIT and GETBIT", "SETBIT k 1#1 1; GETBIT k #; SETBIT k 1#1 0", many, ""},
			{"BITFIELD", "BITFIELD k INCRBY u16 1#0 1", many, ""},
			{"BITCOUNT of 130 kB", "BITCOUNT a", 1, bitmaps},
			{"BITCOUNT after SETBIT", "BITCOUNT k", many, "SETBIT k 1#0 1"},
			{"BITOP AND of 130 kB", "BITOP AND c a b", 1, bitmaps},
			{"BITOP XOR of 130 kB", "BITOP XOR c a b", 1, bitmaps},
			{"BITOP OR of two of 600 kB", "BITOP OR c a b", 1, "SET a " + text(600_000) + "; SET b " + text(600_000)},
			{"BITPOS in 110 kB", "BITPOS k 1", 1, "SETBIT k 880000 1"},
		}},
		{"hyperloglog", []shape{
			{"PFADD", "PFADD a e#", many, "PFADD a f#"},
			{"PFCOUNT, sparse", "PFCOUNT a", 10, sketches},
			{"PFCOUNT, dense", "PFCOUNT a", 1000, sketches},
			{"PFCOUNT of two", "PFCOUNT a b", 1000, sketches},
			{"PFMERGE, sparse", "PFMERGE c a b", 10, sketches},
			{"PFMERGE, dense", "PFMERGE c a b", 1000, sketches},
		}},
	}
}

func collectionFamilies() []family {
	sets := "SADD a m#; SADD b m#0"
	return []family{
		{"hash", []shape{
			{"HSET", "HSET k# field value", many, ""},
			{"HGET, large", "HGET k f#", many, "HSET k f# value"},
			{"HGETALL of 20", "HGETALL k#", 500, "HSET k# " + list(20, "field% value%")},
			{"HGETALL of 900", "HGETALL k", 900, "HSET k field# value#"},
			{"HINCRBY and HEXPIRE", "HINCRBY k f# 1; HEXPIRE k 600 FIELDS 1 f#", many, ""},
		}},
		{"list", []shape{
			{"LPUSH and RPOP", "LPUSH k item#; RPOP k", many, "LPUSH k item#"},
			{"RPOP of nothing", "RPOP k", 1, ""},
			{"LPUSH and BRPOP", "LPUSH k item#; BRPOP k 1", many, ""},
			{"LRANGE of 300", "LRANGE k 100 399", many, "LPUSH k item#"},
			{"LMOVE and LREM", "LPUSH a item#; LMOVE a b RIGHT LEFT; LREM b 1 item#", many, ""},
			{"LINDEX, large", "LINDEX k #", many, "LPUSH k item#"},
		}},
		{"set", []shape{
			{"SADD and SREM", "SADD a n#; SREM a n#", many, sets},
			{"SISMEMBER", "SISMEMBER a m#", many, sets},
			{"SMEMBERS of 700", "SMEMBERS a", 700, sets},
			{"SINTER of 700", "SINTER a b", 700, sets},
			{"SUNIONSTORE of 700", "SUNIONSTORE c a b", 700, sets},
		}},
		{"sorted set", []shape{
			{"ZINCRBY, large", "ZINCRBY k 3 m#", many, ""},
			{"ZADD and ZPOPMIN", "ZADD k# 1 a 2 b; ZPOPMIN k#", many, ""},
			{"ZRANK", "ZRANK k m#", many, "ZADD k # m#"},
			{"ZRANGE of 60", "ZRANGE k # +inf BYSCORE LIMIT 0 60 WITHSCORES", many, "ZADD k # m#"},
			{"ZUNIONSTORE of 700", "ZUNIONSTORE c 2 a b", 700, "ZADD a # m#; ZADD b # m#0"},
		}},
		{"geo", []shape{
			{"GEOADD", "GEOADD k 13.# 52.# p#", many, ""},
			{"GEOSEARCH", "GEOSEARCH k FROMLONLAT 13.# 52.# BYRADIUS 1 km ASC COUNT 10", many, "GEOADD k 13.# 52.# p#"},
		}},
		{"stream", []shape{
			{"XADD", "XADD k MAXLEN ~ 5000 * field value#", many, ""},
			{"XRANGE of 70", "XRANGE k # + COUNT 70", many, "XADD k #-1 field value#"},
			{"XADD and XREADGROUP", "XADD k MAXLEN ~ 5000 * field value; XREADGROUP GROUP g c NOACK STREAMS k >", 1, "XGROUP CREATE k g $ MKSTREAM"},
		}},
	}
}

func otherFamilies() []family {
	return []family{
		{"keyspace", []shape{
			{"SET and DEL", short + "; DEL k#", many, ""},
			{"EXPIRE and TTL", "EXPIRE k# 600; TTL k#", many, short},
			{"SCAN of 200", "SCAN 0 COUNT 200", many, short},
			{"KEYS of 7,000", "KEYS k12*", many, short},
			{"SORT of 700", "SORT_RO k ALPHA LIMIT 0 10", 700, "LPUSH k item#"},
			{"COPY of a hash of 300", "COPY k other REPLACE", 300, "HSET k f# value"},
			{"DUMP of a hash of 300", "DUMP k", 300, "HSET k f# value"},
		}},
		{"transaction", []shape{
			{"MULTI of two", "MULTI; INCR k#; EXPIRE k# 600; EXEC", many, ""},
		}},
		{"script", []shape{
			{"three calls", call(calls, "1 k#"), many, ""},
			{"a loop of arithmetic", call(arithmetic, "0"), 1, ""},
			{"tables and strings", call(tables, "0"), 1, ""},
			{"recursion", call(recursion, "0"), 1, ""},
			{"cjson", call(json, `0 {"name":"mail","to":["a@example.com"],"tries":#}`), many, ""},
		}},
		{"pub/sub", []shape{
			{"PUBLISH to nobody", "PUBLISH c# message", many, ""},
		}},
		{"connection", []shape{
			{"PING", "PING", 1, ""},
			{"PING between writes", short + "; PING", many, ""},
			{"SELECT between writes", "SELECT 1; " + short + "; SELECT 0; " + short, many, ""},
			{"INFO", "INFO", 1, ""},
			{"INFO replication", "INFO replication", 1, ""},
			{"CONFIG GET", "CONFIG GET maxmemory", 1, ""},
		}},
	}
}

// commands returns those of a text for one number.
func commands(text string, number int) (all [][]string) {
	for command := range strings.SplitSeq(strings.ReplaceAll(text, "#", strconv.Itoa(number)), ";") {
		if args := strings.Fields(command); len(args) > 0 {
			all = append(all, args)
		}
	}
	return all
}
