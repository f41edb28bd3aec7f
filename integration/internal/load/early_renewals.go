package load

import (
	"strconv"
	"time"

	"coordd/resp"
)

// EarlyRenewers returns the crew that checks that every confirmed renewal takes effect, also if the
// reply was COMMITTED. Each asks for a longer TTL than the last, so the lock shows which one was
// applied.
func EarlyRenewers() Crew {
	const step = time.Hour
	return &owners{requests: "early renewal", clients: 6, newClient: func(c keyOwner) func() {
		key := "early:" + c.owner
		ttl := step
		var token int64
		return func() {
			if token == 0 {
				granted, _ := c.exactlyOnce([]string{"LOCK", key, c.owner, millis(ttl)})
				token = granted.Int
				return
			}
			ttl += step
			node := c.node
			reply, f := c.exec([]string{"LOCK", key, c.owner, millis(ttl), "TOKEN", strconv.FormatInt(token, 10), "EARLY"})
			if f != answered {
				return
			}
			info, ok := c.ask([]string{"LOCKINFO", key})
			if left := time.Duration(field(info, "ttl").Int) * time.Millisecond; ok && left <= ttl-step {
				c.Fault("lost renewal: node %d answered %s for a TTL of %v, but %s has %v left", node+1, describe(outcome{reply: reply}), ttl, key, left)
			}
			c.moveOn()
		}
	}}
}

// field returns a value of a map, or the zero Reply.
func field(r resp.Reply, name string) resp.Reply {
	for i := 0; i+1 < len(r.Elems); i += 2 {
		if r.Elems[i].Str == name {
			return r.Elems[i+1]
		}
	}
	return resp.Reply{}
}
