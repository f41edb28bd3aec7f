package script_test

import (
	"strconv"
	"testing"

	"coordd/internal/features"
	"coordd/resp"
)

// Steps decide where a script stops, so a faster interpreter must count the same ones.
func TestStepCountsDoNotChange(t *testing.T) {
	for _, c := range []struct {
		v8, v9 int64
		body   string
	}{
		{1390, 1391, "if redis.call('GET', KEYS[1]) ~= ARGV[1] then redis.call('SET', KEYS[1], ARGV[1], 'PX', 30000) end redis.call('DEL', KEYS[1])"},
		{18522, 18522, "for i = 1, 20 do redis.call('ZADD', KEYS[1], i * '12', i) redis.call('ZREMRANGEBYSCORE', KEYS[1], 0, i) end redis.call('DEL', KEYS[1])"},
		{15531, 15534, "local job = cjson.decode(ARGV[1]) for i = 1, 20 do redis.call('HSET', KEYS[1], i, cjson.encode(job), 'n', job.n) end redis.call('DEL', KEYS[1])"},
		{2821, 2821, "redis.call('SADD', KEYS[1], 1, 2, 3) redis.call('SORT', KEYS[1]) redis.call('SUNIONSTORE', KEYS[1], KEYS[1]) redis.call('DEL', KEYS[1])"},
	} {
		for feature, steps := range map[int]int64{features.V8: c.v8, features.V9: c.v9} {
			r := newRig(t)
			for _, replica := range r.Logs[0].Replicas {
				replica.SetFeatureVersion(feature)
			}
			for range 2 { // the second run reuses a machine
				got, err := r.Do("", resp.RESP2, []string{"EVAL", c.body + " return os.clock() * 2.5e8 + 0.5", "1", "k", `{"n":3,"to":"a/b"}`})
				if err != nil || got.Int != steps {
					t.Errorf("%s at feature version %d: got %+v and error %v, want %d steps", c.body, feature, got, err, steps)
				}
			}
		}
	}
}

// With one key less than a power of two, Lua moves all fields of such a table for each new one.
func TestASlidingWindowFitsTheDefaultLimit(t *testing.T) {
	const rounds, share = 200, 100 // Redis takes half a second for a hundred times as many
	const body = "local t = {} for i = 1, 1023 + ARGV[1] do t['k' .. i] = i if i > 1023 then t['k' .. (i - 1023)] = nil end end return os.clock() * 2.5e8"
	got, err := newRig(t).Do("", resp.RESP2, []string{"EVAL", body, "0", strconv.Itoa(rounds)})
	if err != nil || got.IsError() || got.Int*share > 1_000_000_000 {
		t.Errorf("got %+v and error %v", got, err)
	}
}
