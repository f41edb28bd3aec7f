package server_test

import (
	"regexp"
	"strings"
	"testing"

	"coordd/commands/transcript"
	"coordd/internal/features"
	"coordd/internal/testing/short"
	"coordd/internal/testing/testwait"
	"coordd/resp"
	"coordd/server/servertest"
)

// besideRedis74 runs a story on a node and on a real Redis 7.4, which must both pass it.
func besideRedis74(t *testing.T, story func(t *testing.T, dial func() *resp.Client)) {
	short.Skip(t)
	t.Parallel()
	node := servertest.Start(t)
	testwait.Until(t, "feature version 3", func() bool { return node.Server().Node().Raft().FeatureVersion() >= features.V3 })
	servers := map[string]string{"coordd": node.Addr()}
	if !transcript.OldRedis() {
		if addr, ok := transcript.StartRedis(t); ok {
			servers["redis"] = addr
		}
	}
	for name, addr := range servers {
		t.Run(name, func(t *testing.T) {
			story(t, func() *resp.Client { return dialRESP(t, addr) })
		})
	}
}

// sendEach sends commands whose arguments are separated by spaces, and returns the last reply.
func sendEach(t *testing.T, c *resp.Client, lines ...string) (reply resp.Reply) {
	t.Helper()
	for _, line := range lines {
		var err error
		reply, err = c.Do(strings.Split(line, " ")...)
		must(t, err)
	}
	return reply
}

func requireFields(t *testing.T, text string, fields ...string) {
	t.Helper()
	for _, field := range fields {
		if !regexp.MustCompile(`\b` + field + `\b`).MatchString(text) {
			t.Errorf("%s is not in:\n%s", field, text)
		}
	}
}

func TestFieldsOfRedis74(t *testing.T) {
	besideRedis74(t, func(t *testing.T, dial func() *resp.Client) {
		a, b, listener := dial(), dial(), dial()
		sendEach(t, listener, "SUBSCRIBE news")
		sendEach(t, a, "HSET h f 1 g 2", "HSET plain f 1", "HEXPIRE h 1000 FIELDS 2 f g", "WATCH k j")
		sendEach(t, b, "WATCH k l")
		requireFields(t, sendEach(t, a, "CLIENT INFO").Str, "watch=2")
		requireFields(t, sendEach(t, a, "INFO").Str, `redis_version:7\.4`, "pubsub_clients:1", "watching_clients:2", "total_watched_keys:3",
			"subexpiry=1", "evicted_scripts:0", "client_query_buffer_limit_disconnections:0", "client_output_buffer_limit_disconnections:0")
		requireFields(t, sendEach(t, a, "OBJECT ENCODING h").Str, "listpackex")
		requireFields(t, sendEach(t, a, "OBJECT ENCODING plain").Str, "listpack")
		requireFields(t, sendEach(t, a, "EVAL return(redis.REDIS_VERSION) 0").Str, `7\.4`)

		sendEach(t, a, "MULTI", "EXEC")
		requireFields(t, sendEach(t, a, "INFO clients").Str, "watching_clients:1", "total_watched_keys:2")
		b.Close()
		testwait.Until(t, "the keys of a closed connection to be dropped", func() bool {
			return strings.Contains(sendEach(t, a, "INFO clients").Str, "total_watched_keys:0")
		})

		sendEach(t, a, "SCRIPT FLUSH", "MULTI")
		for i := range 502 {
			sendEach(t, a, "EVAL --"+strings.Repeat("x", i)+" 0")
		}
		requireFields(t, sendEach(t, a, "EXEC", "INFO stats").Str, "evicted_scripts:2")

		sendEach(t, a, "CONFIG SET client-query-buffer-limit 1mb")
		_, _ = dial().Do("SET", "k", strings.Repeat("x", 4<<20)) // it is disconnected
		requireFields(t, sendEach(t, a, "INFO stats").Str, "client_query_buffer_limit_disconnections:1", "client_output_buffer_limit_disconnections:0")
	})
}

func TestNestedErrorsAreCounted(t *testing.T) {
	besideRedis74(t, func(t *testing.T, dial func() *resp.Client) {
		c := dial()
		sendEach(t, c, "SET s x")
		for _, want := range []struct{ commands, fields string }{
			{"MULTI;INCR s;LPUSH s a;EXEC", "ERR:count=1 WRONGTYPE:count=1 total_error_replies:2"},
			{"EVAL redis.pcall('llen','s')redis.pcall('nosuch')pcall(redis.call,'llen','s') 0", "ERR:count=1 WRONGTYPE:count=2 total_error_replies:3"},
			{"EVAL redis.call('llen','s') 0;EVAL_RO return(redis.pcall('llen','s')) 0", "WRONGTYPE:count=2 total_error_replies:2"},
			{"EVAL_RO return{redis.error_reply('MY\\32x'),redis.pcall('llen','s')} 0", "MY:count=1 WRONGTYPE:count=1 total_error_replies:2"},
		} {
			sendEach(t, c, strings.Split("CONFIG RESETSTAT;"+want.commands, ";")...)
			info := strings.ReplaceAll(sendEach(t, c, "INFO stats errorstats").Str, "errorstat_", "")
			requireFields(t, info, strings.Fields(want.fields)...)
		}
	})
}

func TestTheInvalidationOfAFlushPrecedesItsReply(t *testing.T) {
	besideRedis74(t, func(t *testing.T, dial func() *resp.Client) {
		c := dial()
		first := sendEach(t, c, "HELLO 3", "CLIENT TRACKING ON", "FLUSHDB")
		second, err := c.Receive()
		if must(t, err); first.Kind != resp.PushKind || second.Str != "OK" {
			t.Errorf("got %v, then %v", first, second)
		}
	})
}
