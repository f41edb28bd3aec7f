package compare

import "coordd/bench/internal/load"

var (
	// lockScript releases a lock that the caller holds, and otherwise takes it.
	lockScript = load.NewScript(`if redis.call('GET', KEYS[1]) == ARGV[1] then return redis.call('DEL', KEYS[1]) end ` +
		`return redis.call('SET', KEYS[1], ARGV[1], 'PX', 30000)`)

	// limiterScript allows 100 calls in a sliding window of 10 s.
	limiterScript = load.NewScript(`local t = redis.call('TIME') local now = t[1] * 1000 + math.floor(t[2] / 1000) ` +
		`redis.call('ZREMRANGEBYSCORE', KEYS[1], 0, now - 10000) ` +
		`if redis.call('ZCARD', KEYS[1]) >= 100 then return 0 end ` +
		`redis.call('ZADD', KEYS[1], now, ARGV[1]) redis.call('PEXPIRE', KEYS[1], 10000) return 1`)

	// jobScript stores a job, queues it and logs an event.
	jobScript = load.NewScript(`local job = cjson.decode(ARGV[1]) ` +
		`redis.call('HSET', KEYS[1], 'name', job.name, 'data', cjson.encode(job), 'attempts', job.attempts) ` +
		`redis.call('LPUSH', KEYS[2], KEYS[1]) ` +
		`return redis.call('XADD', KEYS[3], 'MAXLEN', '~', 10000, '*', 'event', 'added', 'job', KEYS[1])`)

	// unlockScript is Redis's equivalent of UNLOCK.
	unlockScript = load.NewScript(`if redis.call('GET', KEYS[1]) == ARGV[1] then return redis.call('DEL', KEYS[1]) end return 0`)

	// roundRobinScript is Redis's equivalent of PICK. Its pool is a list, which is cheaper than sorting a set.
	roundRobinScript = load.NewScript(`return redis.call('LINDEX', KEYS[1], redis.call('INCR', KEYS[2]) % redis.call('LLEN', KEYS[1]))`)
)
