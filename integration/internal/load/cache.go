package load

import (
	"fmt"
	"slices"
	"strings"

	"coordd/resp"
)

const cacheValue = 20_000

// Cache returns the crew that keeps a cluster at its memory limit, under changing policies. Writes may
// be refused with OOM or DISKFULL, but a key has its last value or none, and deleting always works. It evicts other
// crews' keys, so it must work alone.
func Cache() Crew {
	return &owners{requests: "request at the memory limit", clients: 4, newClient: func(c keyOwner) func() {
		return (&cacheClient{keyOwner: c, values: map[string]string{}}).operate
	}}
}

type cacheClient struct {
	keyOwner
	values map[string]string // the last that were acknowledged
	made   int               // names the keys, which are abandoned after an unknown outcome
}

func (c *cacheClient) operate() {
	c.count++
	keys := numbered(fmt.Sprintf("cache:%d:%d:%d:", c.id, c.made, c.rand.IntN(8)), 3)
	value := fmt.Sprint(c.count, strings.Repeat("x", cacheValue))
	switch n := c.rand.IntN(24); {
	case n == 0 || c.count == 1:
		policy := []string{"noeviction", "allkeys-lru", "allkeys-lfu", "allkeys-random", "volatile-ttl"}[c.rand.IntN(5)]
		c.request([]string{"CONFIG", "SET", "maxmemory", "1500kb", "maxmemory-policy", policy})
	case n <= 2:
		c.request([]string{"CLIENT", "NO-TOUCH", []string{"ON", "OFF"}[c.rand.IntN(2)]}, []string{"SCHEDULE", keys[0] + ":list", "item", "DELAY", "0", "EVERY", "1000", "ID", "repeat"})
	case n == 3:
		c.request([]string{"BLMOVE", keys[0] + ":list", keys[1] + ":list", "LEFT", "LEFT", "0.05"}, []string{"ONCE", c.owner, fmt.Sprint(c.count), "0", "INCR", keys[0] + ":n"})
	case n == 4:
		if reply, f := c.exec(append([]string{"DEL"}, keys...)); f == open || reply.IsError() && f != refused {
			c.made++
		}
	case n < 8:
		if c.request([]string{"MSET", keys[0], value, keys[1], value}) {
			c.values[keys[0]], c.values[keys[1]] = value, value
		}
	case n < 16:
		key := keys[c.rand.IntN(len(keys))]
		if c.request(c.inAnyForm()("SET", key, value, "EX", "3600")...) {
			c.values[key] = value
		}
	default:
		replies, _ := c.pipeline(forEach(keys, "GET")...)
		for i, r := range replies {
			if want := c.values[keys[i]]; r.Kind == resp.BulkKind && r.Str != want && !c.StaleReads {
				c.Fault("cache: %s is %.10q, and was set to %.10q", keys[i], r.Str, want)
			}
		}
	}
}

// request reports whether all commands have succeeded.
func (c *cacheClient) request(commands ...[]string) bool {
	before := c.Board.look(c.node)
	replies, err := c.exchange(commands...)
	if last := len(replies) - 1; err == nil && commands[last][0] == "EXEC" {
		replies = append(replies, replies[last].Elems...)
	}
	failed := slices.IndexFunc(replies, resp.Reply.IsError)
	switch {
	case err == nil && (failed < 0 || strings.Contains(replies[failed].Str, "OOM") || strings.Contains(replies[failed].Str, "DISKFULL")):
		c.crew.answered.Add(1)
		return failed < 0
	case c.Board.calmSince(before.at) && (err == nil || !c.Board.touched(c.dialled)):
		c.Fault("cache: %.60q at node %d: %v %s", commands, c.node+1, err, describe(outcome{reply: resp.Array(replies...)}))
	}
	c.made++
	c.hangUp()
	return false
}
