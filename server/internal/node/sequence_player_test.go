package node

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing/synctest"
	"time"

	"coordd/commands/core"
	"coordd/commands/trait"
	"coordd/frontend/shard/shardtest"
	"coordd/internal/hiddenkey"
	"coordd/resp"
	"coordd/store"
)

const (
	// callAll runs commands, each of which follows its length in ARGV. It declares no keys.
	callAll = `local replies, at = {}, 1
while ARGV[at] do
	replies[#replies + 1] = redis.pcall(unpack(ARGV, at + 1, at + ARGV[at]))
	at = at + ARGV[at] + 1
end
return replies`
	sweepLibrary = `#!lua name=sweep
redis.register_function{function_name = 'exists', flags = {'no-writes'}, callback = function(keys) return redis.call('EXISTS', unpack(keys)) end}`
)

// tokenPattern matches what the counters of a simulation issue.
var tokenPattern = regexp.MustCompile(`\b(?:9000)?770\d{7}\b`) // or an ID of SCHEDULE

// player is the clients that run a sequence.
type player struct {
	*simulation
	client   pipeClient
	listener pipeClient
	blocked  []pipeClient
	returned map[string]string // for the $NAME of cases
	leases   []string
	requests int    // under ONCE
	cursor   string // of CHANGES
}

func newPlayer(s *simulation) *player {
	s.start()
	p := &player{simulation: s, client: s.dial(1024), listener: s.dial(1), returned: map[string]string{}}
	p.subscribe()
	return p
}

// subscribe replaces the subscriber, whom the restore of a group disconnects.
func (p *player) subscribe() {
	p.listener.Close()
	p.listener = p.dial(1024)
	p.write(p.listener, []string{"SUBSCRIBE", sequenceKeys[0]}, []string{"SSUBSCRIBE", sequenceKeys[1]})
	synctest.Wait()
}

// play returns a reply for each call of a step, unless the first one blocks.
func (p *player) play(s sequenceStep) (replies []resp.Reply) {
	defer synctest.Wait()
	var calls [][]string
	for _, args := range s.calls {
		calls = append(calls, p.resolve(args))
	}
	switch s.action {
	case moveSlot:
		if to := s.group % p.cluster.Map().Groups; to != p.owner(s.key) {
			p.cluster.Move(shardtest.SlotsOf(s.key), to)
		}
	case restoreGroup:
		p.reload(p.cluster.Engine(p.owner(s.key)))
		synctest.Wait()
		p.subscribe()
	case sendBlocking:
		p.block(calls[0], calls[1:])
	case sendAlone:
		for _, args := range calls {
			replies = append(replies, p.alone(s.once, args))
		}
	case sendPipelined:
		replies = p.pipelined(s, calls)
	case sendWatching:
		replies = p.ask([]string{"WATCH", s.key}, calls[0])[1:]
		replies = append(replies, p.multi(false, calls[1:])...)
	case sendInMulti:
		replies = p.multi(s.once, calls)
	case sendInScript:
		if s.key == sequenceKeys[0] {
			replies = p.inScripts(s, calls)
			break
		}
		script := []string{"EVAL", callAll, "0"}
		for _, args := range calls {
			script = append(append(script, strconv.Itoa(len(args))), args...)
		}
		replies = perCall(p.request(s.once, script), len(calls))
	}
	for i, reply := range replies {
		p.remember(calls[i], reply)
	}
	return replies
}

// pipelined may precede each call by commands in other groups, which make it part of a batch or of a sequence.
func (p *player) pipelined(s sequenceStep, calls [][]string) (replies []resp.Reply) {
	var fillers, all [][]string
	for i := range map[string]int{sequenceKeys[1]: 5, sequenceKeys[2]: 9}[s.key] {
		if key := "{" + sequenceKeys[i%3] + "}filler"; s.key == sequenceKeys[1] {
			fillers = append(fillers, []string{"PERSIST", key})
		} else {
			fillers = append(fillers, []string{"EVAL", "return 1", "1", key})
		}
	}
	acked := strconv.Itoa(p.requests)
	for _, args := range calls {
		if spec, _ := p.node.table.Resolve(args); s.once && spec.Flags&core.AllShards == 0 {
			p.requests++
			args = append([]string{"ONCE", "sweep", strconv.Itoa(p.requests), acked}, args...)
		}
		all = append(append(all, fillers...), args)
	}
	if s.once {
		p.ask(all...)
	}
	for chunk := range slices.Chunk(p.ask(all...), len(fillers)+1) {
		replies = append(replies, chunk[len(fillers)])
	}
	return replies
}

// inScripts pipelines a script across groups for each call.
func (p *player) inScripts(s sequenceStep, calls [][]string) (replies []resp.Reply) {
	var scripts [][]string
	for _, args := range calls {
		scripts = append(scripts, append([]string{"EVAL", callAll, "2", sequenceKeys[0], sequenceKeys[1], strconv.Itoa(len(args))}, args...))
	}
	for _, reply := range p.pipelined(s, scripts) {
		replies = append(replies, perCall(reply, 1)...)
	}
	return replies
}

func (p *player) ask(calls ...[]string) (replies []resp.Reply) {
	p.write(p.client, calls...)
	timeout := time.After(time.Minute)
	for _, args := range calls {
		select {
		case reply := <-p.client.replies:
			replies = append(replies, reply)
		case <-timeout:
			p.Fatalf("no reply to %.40q", args)
		}
	}
	synctest.Wait()
	return replies
}

// request returns the reply to the last call. With once, that is the reply to its repetition.
func (p *player) request(once bool, calls ...[]string) resp.Reply {
	last := len(calls) - 1
	if once {
		p.requests++
		calls[last] = append([]string{"ONCE", "sweep", strconv.Itoa(p.requests), strconv.Itoa(p.requests - 1)}, calls[last]...)
		p.ask(calls...)
	}
	return p.ask(calls...)[last]
}

// alone follows the cursor of a command that visits one group after another.
func (p *player) alone(once bool, args []string) resp.Reply {
	if spec, _ := p.node.table.Resolve(args); !spec.Is(trait.Scan | trait.Listing) {
		return p.request(once && spec.Flags&core.AllShards == 0 && spec.Name != "changes", args)
	}
	var found []resp.Reply
	for cursor := slices.Index(args, "0"); ; {
		page := p.ask(args)[0].Elems
		args[cursor], found = page[0].Str, append(found, page[1].Elems...)
		if args[cursor] == "0" {
			return resp.Array(found...)
		}
	}
}

func (p *player) multi(once bool, calls [][]string) []resp.Reply {
	return perCall(p.request(once, slices.Concat([][]string{{"MULTI"}}, calls, [][]string{{"EXEC"}})...), len(calls))
}

func perCall(reply resp.Reply, calls int) []resp.Reply {
	if len(reply.Elems) == calls {
		return reply.Elems
	}
	return slices.Repeat([]resp.Reply{reply}, calls)
}

// block leaves a new client waiting. If there are calls to wake it, it disconnects after those.
func (p *player) block(args []string, waking [][]string) {
	c := p.dial(1)
	p.blocked = append(p.blocked, c)
	p.write(c, args)
	synctest.Wait()
	for _, args := range waking {
		p.ask(args)
	}
	if len(waking) > 0 {
		c.Close()
	}
}

func (p *player) resolve(args []string) []string {
	args = slices.Clone(args)
	for i, arg := range args {
		switch {
		case arg == "SOON":
			args[i] = fmt.Sprint(time.Now().UnixMilli() + 200)
		case arg == "LIBRARY":
			args[i] = sweepLibrary
		case arg == "DUMPED":
			dumps := p.ask([]string{"DUMP", sequenceKeys[0]}, []string{"DUMP", sequenceKeys[2]})
			args[i] = cmp.Or(dumps[0].Str, dumps[1].Str)
		case len(arg) > 1 && arg[0] == '$':
			args[i] = cmp.Or(p.returned[arg[1:]+args[1]], p.returned[arg[1:]], "1")
		}
	}
	return args
}

func (p *player) remember(args []string, reply resp.Reply) {
	if len(args) < 2 || reply.IsError() {
		return
	}
	if copied := reply.Str == "OK" || reply.Int == 1; copied && (args[0] == "RENAME" || args[0] == "COPY") {
		p.returned["PICK"+args[2]] = p.returned["PICK"+args[1]]
		if slices.Contains(args, "DB") { // the pool in this database may have the same number from another group
			delete(p.returned, "PICK"+args[2])
		}
	}
	switch args[0] + " " + args[1] {
	case "LEASE DO":
		p.remember(args[3:], reply)
	case "LEASE GRANT":
		p.returned[args[0]], p.leases = reply.Str, append(p.leases, reply.Str)
	case "SCRIPT LOAD", "FUNCTION DUMP":
		p.returned[args[0]] = reply.Str
	default:
		if token := tokenPattern.Find(reply.Append(nil, resp.RESP2)); token != nil && !isCrashReport(args, reply) {
			if last := p.returned[args[0]+args[1]]; string(token) <= last && (args[0] == "PICK" || args[0] == "RESERVE") {
				p.Errorf("%q returns ticket %s after %s", args, token, last)
			}
			p.returned[args[0]+args[1]] = string(token)
		}
	}
}

// expireAll disconnects the blocked clients, ends the repeating schedules, and lets every deadline pass.
func (p *player) expireAll() {
	for _, c := range p.blocked {
		c.Close()
	}
	for db := range 2 {
		p.ask([]string{"SELECT", strconv.Itoa(db)})
		for _, key := range sequenceKeys {
			var stuck bool // items cannot return to a key of another type, and would try for ever
			p.cluster.Engine(p.owner(key)).Inspect(0, func(tx *store.Tx) {
				stuck = tx.On(db).Type(key) != store.ListType && hasHiddenItems(tx.On(db), key)
			})
			if stuck {
				p.ask([]string{"DEL", key})
			}
			p.ask([]string{"UNSCHEDULE", key, "again"})
		}
	}
	p.advance(time.Now().Add(3 * time.Second))
	p.stop() // the leases have ended, and the node's timers would tick for hours
	p.advance(time.Now().Add(2 * time.Hour))
}

func hasHiddenItems(tx *store.Tx, key string) bool {
	return tx.Reserved().Type(hiddenkey.ItemsPrefix+key) != store.NoneType || tx.Reserved().Type(hiddenkey.SchedulePrefix+key) != store.NoneType
}

// history describes the last few of some steps.
func history(steps []sequenceStep) string {
	var b strings.Builder
	for i := max(0, len(steps)-3); i < len(steps); i++ {
		fmt.Fprintf(&b, "\nstep %d: %v", i, steps[i])
	}
	return b.String()
}

// isCrashReport reports whether RESERVE has returned a dead letter, under the ticket that it had.
func isCrashReport(args []string, reply resp.Reply) bool {
	const givenUp = 2
	return args[0] == "RESERVE" && len(reply.Elems) == 4 && reply.Elems[3].Int == givenUp
}
