package script_test

import (
	"strings"
	"testing"

	. "coordd/commands/script"
	"coordd/internal/testing/short"
)

// What a command takes long for is counted, also where its keys or its reply do
// not show it.
func TestLongCommandsAreCounted(t *testing.T) {
	short.Skip(t)
	r := newRig(t)
	r.expect(`for i = 1, 20000 do
			redis.call('set', 'k' .. i, i) redis.call('rpush', 'list', i) redis.call('sadd', 'set', i)
			redis.call('zadd', 'zset', i, i) redis.call('hset', 'hash', i, i)
		end
		redis.call('set', 'text', string.rep('ab', 1000)) redis.call('pfadd', 'hll', 1) for i = 1, 100 do redis.call('rpush', 'few', i) end
		return 'made'`, `"made"`)
	r.expect(`for i = 1, 30 do redis.call('rpush', 'long', string.rep('x', 50000) .. i) redis.call('sadd', 'longs', string.rep('x', 50000) .. i) end
		for i = 1, 10 do redis.call('sadd', 'some', string.rep('x', 50000) .. i) end redis.call('sunionstore', 'old', 'longs')
		redis.call('hset', 'near', string.rep('a', 2000), 1) redis.call('sadd', 'one', 1)
		for i = 1, 5000 do redis.call('xadd', 'stream', i, 'f', 'v') end
		redis.call('xgroup', 'create', 'stream', 'g', 0) redis.call('xreadgroup', 'group', 'g', 'c', 'streams', 'stream', '>')
		redis.call('setbit', 'bits', 8e6, 1) redis.call('zrangestore', 'part', 'zset', 0, 499)
		redis.call('xtrim', 'stream', 'maxlen', 0)
		return 'made'`, `"made"`)
	const steps = 16_000
	r.lower(steps, DefaultMaxMemory)
	twice := func(call string) string { return call + ") redis.call(" + call } // the first removal is prepaid
	for call, counted := range map[string]bool{
		"'keys', 'x'": true,
		"'scan', 0, 'match', 'x', 'count', 20000":                               true,
		"'scan', 0, 'match', 'count', 'count', 20000":                           true,
		"'scan', 0, 'match', 'x'":                                               false,
		"'hscan', 'hash', 0, 'match', 'x', 'count', 20000":                      true,
		"'hscan', 'hash', 0, 'match', 'x'":                                      false,
		"'sort', 'list', 'limit', 0, 1":                                         true,
		"'fence', 'f', 1, 'sort', 'list', 'limit', 0, 1":                        true,
		"'lpos', 'list', 'x'":                                                   true,
		"'sinterstore', 'to', 'set', 'set'":                                     true,
		"'zunionstore', 'to', 1, 'zset'":                                        true,
		"'geosearch', 'zset', 'fromlonlat', 1, 1, 'byradius', 1, 'km'":          false,
		"'geosearch', 'zset', 'frommember', 1, 'byradius', 9, 'km', 'count', 1": true,
		"'lpos', 'list', 1":                                                     false,
		"'lcs', 'text', 'text', 'len'":                                          true,
		"'sort', 'few', 'limit', 0, 1":                                          false,
		"'sort', 'few', 'limit', 0, 1" + strings.Repeat(", 'get', '#'", 10):     true,
		"'pfmerge', 'to', 'hll', 'hll'":                                         true,
		"'pfcount', 'hll', 'hll'":                                               true,
		"'pfcount', 'hll'":                                                      false,
		"'restore', 'to', 0, string.rep('x', 10000)":                            true,
		"'zrange', 'zset', 0, 1":                                                false,
		"'sort_ro', 'long', 'alpha', 'limit', 0, 1":                             true,
		"'sintercard', 2, 'longs', 'longs'":                                     true,
		"'sdiffstore', 'to', 'longs', 'one'":                                    true,
		"'sdiffstore', 'new', 'some', 'one'":                                    true,
		"'sunionstore', 'new', 'some', 'one'":                                   false,
		"'sunionstore', 'old', 'one'":                                           false,
		"'hscan', 'near', 0, 'match', '*' .. string.rep('a', 1000) .. 'b'":      true,
		"'xpending', 'stream', 'g', 'idle', 10000, '-', '+', 1":                 true,
		"'xpending', 'stream', 'g'":                                             false,
		twice("'zrangestore', 'part', 'zset', 0, 499"):                          true,
		"'zrangestore', 'small', 'zset', 0, 9":                                  false,
		"'pick', 'zset', 'hash', 'x'":                                           true,
		"'bitcount', 'bits'":                                                    true,
		"'bitcount', 'bits', 0, 9":                                              false,
		"'bitpos', 'bits', 1":                                                   true,
		"'bitpos', 'bits', 0":                                                   false,
		"'rename', 'bits', 'bits'":                                              false,
		"'rpush', 'list', 1":                                                    false,
		"'hset', 'hash', 1, 1":                                                  false,
	} {
		got := text(r.do("EVAL", "redis.call("+call+")", "0"))
		if stopped := strings.Contains(got, "more steps"); stopped != counted {
			t.Errorf("%s answers %.100q", call, got)
		}
	}
}

// Library functions count what they read, though it comes to nothing.
func TestLongArgumentsAreCounted(t *testing.T) {
	r := newRig(t)
	r.lower(200_000, DefaultMaxMemory)
	for name, script := range map[string]string{
		"digits": "local s = 'i' .. string.rep('0', 100000) .. '1' for i = 1, 100 do struct.size(s) end",
		"rights": "local s = string.rep('x', 100000) for i = 1, 100 do redis.acl_check_cmd('get', s) end",
	} {
		if got := text(r.do("EVAL", script, "0")); !strings.Contains(got, "more steps") {
			t.Errorf("%s: %.100q", name, got)
		}
	}
}
