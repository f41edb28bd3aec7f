package late

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"coordd/internal/testing/testrig/cluster"
	"coordd/resp"
)

// Run plays a case on a lock's name, and returns its first deviation. operator is a connection to the node.
func (c Case) Run(name string, holder Holder, proxy *Proxy, operator *cluster.Client) error {
	r := run{
		Case: c, name: name, holder: holder, proxy: proxy, operator: operator,
		caught: make(chan []string, 100), joined: make(chan string, 1),
	}
	if c.stall != nil {
		operator.Timeout = time.Minute
		r.arrive = sync.OnceFunc(c.stall.ready.Done)
		defer r.arrive()
		defer c.stall.running.Add(-1)
	}
	if c.Kind == "item" {
		r.do("RPUSH", name, "job")
	}
	for line := range strings.SplitSeq(strings.NewReplacer("NAME", name, "KIND", c.Kind).Replace(c.steps), "; ") {
		step, want, _ := strings.Cut(line, " -> ")
		if got := r.take(step, want); got != want {
			return fmt.Errorf("%s: %s: got %q; the trapped request is %q", c.Name, line, got, r.request)
		}
	}
	return nil
}

// run is the state of a case.
type run struct {
	Case
	name     string
	holder   Holder
	proxy    *Proxy
	operator *cluster.Client

	caught  chan []string
	request []string // the last that was caught
	joined  chan string
	arrive  func() // at the step "stall"
	id      string // of the lease or reservation
}

// take returns the answer to a step, which is "" for most.
func (r *run) take(step, want string) string {
	switch args := strings.Fields(step); args[0] {
	case "silence", "hang-up", "commit":
		r.proxy.trap.Store(&trap{args[1:], map[string]action{"hang-up": hangUp, "commit": commit}[args[0]], r.caught})
	case "trapped":
		select {
		case r.request = <-r.caught:
		case <-time.After(time.Minute):
			return "no such request"
		}
	case "deliver":
		if _, err := r.operator.Do(r.request...); err != nil {
			return err.Error()
		}
	case "sleep":
		time.Sleep(ttl + 500*time.Millisecond)
	case "down":
		r.proxy.fail(&outage{closes: true})
	case "full":
		r.proxy.fail(&outage{closes: true, reply: "ERR max number of clients reached"})
	case "refuse":
		r.proxy.fail(&outage{reply: strings.Join(args[1:], " ")})
	case "refused":
		return r.within(time.Minute, func() bool { return strconv.Itoa(size(&r.proxy.outage.Load().refused)) == args[1] })
	case "up":
		r.proxy.outage.Store(nil)
	case "until":
		return r.until(args[1], want)
	case "few":
		if open := size(&r.proxy.clients); open > 300 {
			return fmt.Sprint(open, " connections")
		}
	case "await":
		return r.within(time.Minute, func() bool { return r.do("EXISTS", args[1]).Int == 1 })
	case "occupy":
		return r.do("EVAL", occupyScript, "1", r.name, args[1]).Str
	case "rotate":
		return r.within(10*time.Second, func() bool { return r.do("EVAL", rotateScript, "1", r.name).Kind == resp.NullKind })
	case "stall":
		r.identify()
		r.arrive()
		r.stall.ready.Wait()
	case "remove":
		r.remove()
	case "told":
		return r.within(ttl, func() bool { return r.holder("lost") == "yes" })
	case "freed":
		return r.within(2*ttl, r.isFree)
	case "succeeded":
		return r.within(2*ttl, func() bool { return len(r.joined) > 0 })
	case "&":
		go func() { r.joined <- r.holder(step[2:]) }()
	case "join":
		return <-r.joined
	case strings.ToUpper(args[0]):
		if reply := r.do(args...); reply.IsError() || want != "" && fmt.Sprint(reply.Int) != want || want == "" && reply.Int == 0 {
			return fmt.Sprintf("%d %s", reply.Int, reply.Str)
		}
		return want
	default:
		return r.takeJobStep(args, want)
	}
	return ""
}

const (
	occupyScript = `for i = 1, ARGV[1] do redis.call('LOCK', '{' .. KEYS[1] .. '}' .. i, 'other', 600000) end`
	// The lock is never free between two of these, so only a waiter in the server's queue can get it.
	rotateScript = `redis.call('UNLOCK', KEYS[1], 'other') return redis.call('LOCK', KEYS[1], 'other', 600000)`
)

// do runs a command of the operator. A failure becomes an error reply.
func (r *run) do(args ...string) resp.Reply {
	reply, err := r.operator.Do(args...)
	if err != nil {
		return resp.Error(err.Error())
	}
	return reply
}

// within returns "" if a condition becomes true within a time and the longest slow command.
func (r *run) within(limit time.Duration, condition func() bool) string {
	began := time.Now()
	for !condition() && time.Since(began) < time.Minute {
		time.Sleep(50 * time.Millisecond) // the interval of polls
	}
	if took, longest := time.Since(began), r.stall.longestCommand(); took >= min(limit+longest, time.Minute) {
		return fmt.Sprintf("%v, with commands of up to %v", took, longest)
	}
	return ""
}

// until returns want once the holder gives one of its answers, which have " or " between them.
func (r *run) until(step, want string) string {
	answered := func() bool { return slices.Contains(strings.Split(want, " or "), r.holder(step)) }
	if r.within(time.Minute, answered) != "" {
		return r.holder(step)
	}
	return want
}

// identify sets r.id.
func (r *run) identify() {
	switch r.Kind {
	case "lease":
		r.id = r.do("GET", r.name).Str
	case "item":
		for _, page := range r.do("RESERVEDSCAN", r.name, "0").Elems {
			for _, item := range page.Elems {
				r.id = strconv.FormatInt(item.Elems[1].Int, 10)
			}
		}
	}
}

func (r *run) remove() {
	switch r.Kind {
	case "lease":
		r.do("LEASE", "REVOKE", r.id)
	case "item":
		r.do("ACK", r.name, r.id)
	default:
		r.do("DEL", r.name)
	}
}

func (r *run) isFree() bool {
	switch r.Kind {
	case "lease":
		return strings.HasPrefix(r.do("LEASE", "INFO", r.id).Str, "NOLEASE")
	case "item":
		return r.do("LLEN", r.name).Int == 1
	}
	return r.do("TYPE", r.name).Str == "none"
}
