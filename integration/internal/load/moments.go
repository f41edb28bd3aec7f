package load

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"

	"coordd/integration/internal/check/changefeed"
	"coordd/resp"
)

const (
	momentKeys = 4 // of each kind, without a hash tag
	// MomentsBudget is the request-max-memory that the nodes must have. A SETRANGE at overBudget exceeds it.
	MomentsBudget, overBudget = "16mb", "200000000"
	// drainedBytes makes the members of a set large enough together for a store.Loan.
	drainedBytes = 5000
)

const openMomentsScript = `if redis.call('EXISTS', 'moment:pair:0') == 1 then return 0 end
for i = 0, ARGV[1] - 1 do redis.call('SET', 'moment:pair:' .. i, 0) end
return redis.call('SET', 'moment:name:0', 'value')`

const incrementAllScript = `for _, key in ipairs(KEYS) do redis.call('INCR', key) end`

const takeSeatScript = `local taken = #redis.call('KEYS', 'moment:seat:*')
if taken == 0 then redis.call('SET', KEYS[1], 1) end
return taken`

const drainScript = `local found = 0
while true do
	local id = redis.call('SPOP', redis.call('GET', ARGV[1] .. 'index'))
	if not id then return found end
	found = found + redis.call('GETDEL', ARGV[1] .. id:sub(1, 1))
end`

// moments checks that what spans groups shows one moment, and takes effect as a whole.
type moments struct {
	pairs, names, seats []string
	opened              atomic.Bool
	checks              atomic.Int64
}

// Moments returns the crew that checks listings, the limits of transactions, and replies of CHANGES across groups.
func Moments() Crew {
	return &moments{
		pairs: numbered("moment:pair:", momentKeys), names: numbered("moment:name:", momentKeys), seats: numbered("moment:seat:", momentKeys),
	}
}

func (*moments) name() string { return "check of one moment" }

func (m *moments) join(w *Workload) {
	for i := range w.addrs {
		c := &momentClient{worker: w.recruit(i, 1<<49), moments: m, cursor: "0"}
		c.crosses, c.contended = true, true
		w.wg.Go(func() { c.run(c.operate) })
	}
}

func (m *moments) finish() int { return int(m.checks.Load()) }

func (*moments) keepLast() {} // a fault shows all that its check has seen

type momentClient struct {
	*worker
	moments *moments
	cursor  string
	values  map[string]string // of the pairs, as CHANGES has reported them
}

func (c *momentClient) operate() {
	if !c.moments.opened.Load() {
		_, f := c.exec([]string{"EVAL", openMomentsScript, "0", strconv.Itoa(momentKeys)})
		if f == answered {
			c.moments.opened.Store(true)
		}
		return
	}
	draw(c.worker, c.rename, c.rename, c.listNames, c.takeSeat, c.drainSet,
		c.incrementPairs, c.incrementPairs, c.watchPairs, c.watchPairs, c.exceedLimit)()
}

func (c *momentClient) rename() {
	order := c.rand.Perm(momentKeys)
	c.exec([]string{"RENAME", c.moments.names[order[0]], c.moments.names[order[1]]})
}

// list is exec for a request that lists keys.
func (c *momentClient) list(request ...[]string) (resp.Reply, fate) {
	defer c.Clock.Listing()()
	return c.exec(request...)
}

func (c *momentClient) listNames() {
	keys := []string{"KEYS", "moment:name:*"}
	request := draw(c.worker, [][]string{keys}, transaction(keys), [][]string{{"EVAL_RO", "return redis.call('KEYS', ARGV[1])", "0", keys[1]}})
	reply, f := c.list(request...)
	if f != answered {
		return
	}
	if len(request) > 1 {
		reply = reply.Elems[0]
	}
	c.moments.checks.Add(1)
	if len(reply.Elems) != 1 {
		c.Fault("moments: %q at node %d found %d names of the key that is renamed", request, c.node+1, len(reply.Elems))
	}
}

func (c *momentClient) takeSeat() {
	reply, f := c.list([]string{"EVAL", takeSeatScript, "1", draw(c.worker, c.moments.seats...)})
	if f == answered && reply.Int > 1 {
		c.Fault("moments: %d clients have taken the only seat", reply.Int)
	}
	if reply.Int > 0 {
		c.exec(append([]string{"DEL"}, c.moments.seats...))
	}
}

// drainSet has a script empty a large set, of which it learns only as it runs.
func (c *momentClient) drainSet() {
	prefix := "moment:drain:" + strconv.FormatInt(c.nextID.Add(1), 10) + ":"
	fill := [][]string{{"SET", prefix + "index", prefix + "set"}}
	for i := range momentKeys {
		id := strconv.Itoa(i)
		fill = append(fill, []string{"SET", prefix + id, "1"}, []string{"SADD", prefix + "set", strings.Repeat(id, drainedBytes)})
	}
	if _, f := c.exec(transaction(fill...)...); f != answered {
		return
	}
	if reply, f := c.exec([]string{"EVAL", drainScript, "0", prefix}); f == answered && reply.Int != momentKeys {
		c.Fault("moments: a script found %d of the %d members of %sset", reply.Int, momentKeys, prefix)
	}
}

func (c *momentClient) incrementPairs() {
	pairs := c.moments.pairs
	script := append([]string{"EVAL", incrementAllScript, strconv.Itoa(len(pairs))}, pairs...)
	c.exec(draw(c.worker, transaction(forEach(pairs, "INCR")...), [][]string{script})...)
}

// exceedLimit increments only one of the pairs, in a transaction that must fail. watchPairs would see it.
func (c *momentClient) exceedLimit() {
	tooLarge := []string{"SETRANGE", fmt.Sprint("moment:text:", c.rand.IntN(momentKeys)), overBudget, "x"}
	reply, f := c.exec(transaction([]string{"INCR", draw(c.worker, c.moments.pairs...)}, tooLarge)...)
	if f == answered && !reply.IsError() {
		c.Fault("moments: a transaction has run in part at node %d: %v", c.node+1, reply.Elems)
	}
}

// isOverLimit recognizes the error that exceedLimit expects.
func isOverLimit(commands [][]string, r resp.Reply) bool {
	tooLarge := slices.ContainsFunc(commands, func(args []string) bool { return slices.Contains(args, overBudget) })
	return tooLarge && strings.Contains(r.Str, "'request-max-memory'")
}

// watchPairs reads a reply of CHANGES, after which all values that it knows must be equal.
func (c *momentClient) watchPairs() {
	if c.rand.IntN(20) == 0 {
		c.cursor = draw(c.worker, "0", "$")
	}
	if c.cursor == "0" || c.cursor == "$" {
		c.values = map[string]string{}
	}
	request := []string{"CHANGES", "PREFIX", "moment:pair:", "FROM", c.cursor, "COUNT", draw(c.worker, "1", "6", "1000"), "BLOCK", "100"}
	reply, f := c.exec(request)
	if isIdleGroupGap(request, reply) {
		c.cursor = "0"
		return
	}
	if f != answered {
		return
	}
	cursor, events, err := changefeed.ParseReply(reply)
	for _, e := range events {
		if e.Kind == "set" {
			c.values[e.Key] = e.Value
		}
	}
	c.cursor = cursor
	c.moments.checks.Add(1)
	if err != nil || len(slices.Compact(slices.Sorted(maps.Values(c.values)))) > 1 {
		c.Fault("moments: after %q at node %d the watcher has %v: %v %v", request, c.node+1, c.values, events, err)
	}
}
