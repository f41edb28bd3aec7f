package simulation

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"coordd/client"
	"coordd/integration/internal/late"
	"coordd/integration/internal/sim"
	"coordd/internal/testing/testrig/cluster"
)

func dialClient(t *testing.T, n *cluster.Node, dial func(context.Context, string, string) (net.Conn, error)) *client.Client {
	db, err := client.Dial(t.Context(), []string{n.Addr}, client.DialConfig{Dialer: dial})
	if err != nil {
		t.Fatal(err)
	}
	return db
}

// dialThrough returns a client whose connections pass a proxy.
func dialThrough(t *testing.T, c *sim.Cluster, first *cluster.Node, proxy *late.Proxy) *client.Client {
	return dialClient(t, first, func(ctx context.Context, network, addr string) (net.Conn, error) {
		node, err := c.DialContext(ctx, network, addr)
		if err != nil {
			return nil, err
		}
		own, other := net.Pipe()
		go proxy.Serve(other, node)
		return own, nil
	})
}

// goHolder implements late.Holder.
type goHolder struct {
	db             *client.Client
	lock           *client.Lock
	lease          *client.Lease
	member         *client.Member
	removed        atomic.Bool // the member or item
	stopBackground context.CancelFunc
	cancel         context.CancelFunc
	background     sync.WaitGroup
	loops          goLoops
}

func (h *goHolder) acquire(ctx context.Context, kind, name string, ttl time.Duration) (err error) {
	cfg := client.LockConfig{TTL: ttl, Shared: kind == "shared"}
	switch kind {
	case "term":
		h.lock, err = client.NewElection(h.db, name, client.ElectionConfig{TTL: ttl}).Campaign(ctx)
		return err
	case "member":
		return h.register(ctx, name, client.MemberConfig{TTL: ttl})
	case "tenant":
		lease, err := client.Grant(ctx, h.db, client.LeaseConfig{TTL: ttl})
		if err != nil {
			return err
		}
		return h.register(ctx, name, client.MemberConfig{Lease: lease})
	case "item":
		return h.reserve(name, ttl)
	case "named":
		cfg.Owner = "me"
	case "lease", "leased":
		if h.lease, err = client.Grant(ctx, h.db, client.LeaseConfig{TTL: ttl}); err != nil {
			return err
		}
		if kind == "lease" {
			return h.lease.Do(ctx, "SET", name, h.lease.ID()).Err()
		}
		cfg = client.LockConfig{Lease: h.lease}
	}
	h.lock, err = client.Acquire(ctx, h.db, name, cfg)
	return err
}

func (h *goHolder) register(ctx context.Context, pool string, cfg client.MemberConfig) (err error) {
	if h.member, err = client.NewPool(h.db, pool).Register(ctx, "me", cfg); err != nil {
		return err
	}
	h.member.OnError(func(err error) {
		if errors.Is(err, client.ErrLost) {
			h.removed.Store(true)
		}
	})
	return nil
}

func (h *goHolder) reserve(queue string, ttl time.Duration) error {
	ctx, reserved := h.untilClose(), make(chan error, 2)
	h.background.Go(func() {
		reserved <- client.NewQueue(h.db, queue, client.QueueConfig{Lease: ttl}).Work(ctx, 1, func(held context.Context, _ client.Item) error {
			reserved <- nil
			context.AfterFunc(held, func() { h.removed.Store(true) })
			<-ctx.Done()
			return nil
		})
	})
	return <-reserved
}

// untilClose returns the context of h.background. A holder calls it at most once.
func (h *goHolder) untilClose() (ctx context.Context) {
	ctx, h.stopBackground = context.WithCancel(context.Background())
	return ctx
}

func (h *goHolder) lost() bool {
	return h.removed.Load() || h.lock != nil && h.lock.Err() != nil || h.lease != nil && h.lease.Err() != nil
}

func (h *goHolder) do(step string) string {
	answer := func(ok bool, yes, no string) string { return map[bool]string{true: yes, false: no}[ok] }
	switch args := strings.Fields(step); args[0] {
	case "acquire":
		ttl, _ := time.ParseDuration(args[3] + "ms")
		wait, _ := time.ParseDuration(args[4] + "ms")
		ctx, cancel := context.WithTimeout(context.Background(), wait)
		defer cancel()
		h.cancel = cancel
		return answer(h.acquire(ctx, args[1], args[2], ttl) == nil, "held", "failed")
	case "cancel":
		h.cancel()
		return ""
	case "close":
		h.db.Close()
		return ""
	case "lead":
		ctx := h.untilClose()
		h.background.Go(func() {
			_ = client.NewElection(h.db, args[1], client.ElectionConfig{TTL: 2 * time.Second}).Run(ctx, func(ctx context.Context, term *client.Lock) (err error) {
				for ; err == nil; time.Sleep(100 * time.Millisecond) {
					err = term.Fence(ctx, "SET", args[1]+":data", 1).Err()
				}
				return err
			})
		})
		return "started"
	case "crowd":
		var all errgroup.Group
		count, _ := strconv.Atoi(args[2])
		for range count {
			all.Go(func() error {
				lock, err := client.Acquire(context.Background(), h.db, args[1], client.LockConfig{})
				if err != nil {
					return err
				}
				return lock.Unlock()
			})
		}
		return answer(all.Wait() == nil, "done", "failed")
	case "stand":
		ctx := h.untilClose()
		count, _ := strconv.Atoi(args[2])
		for i := range count {
			election := client.NewElection(h.db, fmt.Sprintf("{%s}%d", args[1], i+1), client.ElectionConfig{})
			h.background.Go(func() { _, _ = election.Campaign(ctx) })
		}
		return "started"
	case "loops":
		return answer(h.loops.start(h.untilClose(), h.db, args[1], &h.background) == nil, "started", "failed")
	case "running", "reported", "served":
		return h.loops.list(args[0])
	case "release":
		if h.member != nil {
			return answer(h.member.Leave(context.Background()) == nil, "released", "lost")
		}
		return answer(h.lock.Unlock() == nil, "released", "lost")
	case "fence":
		return answer(errors.Is(h.lock.Fence(context.Background(), "SET", h.lock.Name()+":data", 1).Err(), client.ErrFenced), "fenced", "ok")
	}
	return answer(h.lost(), "yes", "no")
}

func (h *goHolder) close() {
	if h.cancel != nil {
		h.cancel()
	}
	if h.stopBackground != nil {
		h.stopBackground()
	}
	h.background.Wait()
	if h.member != nil {
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		_ = h.member.Leave(ctx)
	}
	if h.lock != nil {
		_ = h.lock.Unlock()
	}
	if h.lease != nil {
		_ = h.lease.Revoke()
	}
}

func TestLateRequestsOfTheGoClient(t *testing.T) {
	eachGrouping(t, func(t *testing.T, c *sim.Cluster) {
		var all sync.WaitGroup
		defer all.Wait()
		for i, lateCase := range late.Cases() {
			if lateCase.Alone {
				all.Wait()
			}
			all.Go(prepareCase(t, c, i, lateCase, "lock"))
		}
	})
}

func TestSlowCommandsBesideTheGoClient(t *testing.T) {
	eachGrouping(t, func(t *testing.T, c *sim.Cluster) {
		awaitSpreadLeaders()
		var stall late.Stall
		var all sync.WaitGroup
		defer all.Wait()
		for i, slowCase := range stall.Cases() {
			all.Go(prepareCase(t, c, i, slowCase, late.SlowTag))
		}
		busy := connect(t, c.Nodes[2])
		stall.Run(func() time.Duration {
			busy.ask(slowScript(late.SlowTag, late.SlowLength))
			return late.SlowLength
		})
	})
}

// prepareCase connects a holder through a proxy, and returns a function that runs the case with a number.
func prepareCase(t *testing.T, c *sim.Cluster, i int, lateCase late.Case, prefix string) func() {
	var proxy late.Proxy
	operator := c.Nodes[i%3].Dial(t)
	h := goHolder{db: dialThrough(t, c, c.Nodes[i%2], &proxy)}
	return func() {
		defer h.db.Close()
		defer h.close()
		if err := lateCase.Run(fmt.Sprint(prefix, i), h.do, &proxy, operator); err != nil {
			t.Error(err)
		}
	}
}

// Each kind of hold is in each group, and so are the leases. Plain renewals share a connection and a pipeline.
func TestHoldsOutlastASlowCommandInAnyGroup(t *testing.T) {
	const ttl = 2 * time.Second
	eachGrouping(t, func(t *testing.T, c *sim.Cluster) {
		ctx, stop := context.WithCancel(t.Context())
		var workers sync.WaitGroup
		var holders []*goHolder
		keys, plain := keysOfGroups(3), connect(t, c.Nodes[0])
		var renewals, tokens []string
		for i, key := range keys {
			db := dialClient(t, c.Nodes[i], c.DialContext)
			defer db.Close()
			for j, kind := range strings.Fields("lock named shared term lease lease lease leased leased leased") {
				h := &goHolder{db: db}
				if err := h.acquire(ctx, kind, fmt.Sprint(key, j), ttl); err != nil {
					t.Fatal(err)
				}
				defer h.close()
				holders = append(holders, h)
			}
			member, err := client.NewPool(db, key+"pool").Register(ctx, "m", client.MemberConfig{TTL: ttl})
			if err != nil {
				t.Fatal(err)
			}
			defer member.Leave(t.Context())
			member.OnError(func(err error) {
				if errors.Is(err, client.ErrLost) {
					t.Error(err)
				}
			})
			expect(t, c.Nodes[i], "LPUSH "+key+"jobs job", ":1")
			workers.Go(func() {
				_ = client.NewQueue(db, key+"jobs", client.QueueConfig{Lease: ttl}).Work(ctx, 1, func(held context.Context, _ client.Item) error {
					select {
					case <-held.Done():
						t.Errorf("the item in %s was lost", key)
					case <-ctx.Done():
					}
					return nil
				})
			})
			renewals = append(renewals, "SET "+key+"status up", "LOCK "+key+"plain me 2000")
			tokens = append(tokens, "OK", formatReply(plain.expect(renewals[2*i+1], ":...")))
		}
		plain.Timeout = time.Minute
		for _, key := range keys {
			connect(t, c.Nodes[1]).send(fmt.Sprintf(`EVAL "return redis.call('SET', KEYS[1], 1)" 1 %sslow "%s"`, key, sim.Slow(8*time.Second)))
			for end := time.Now().Add(10 * time.Second); time.Now().Before(end); time.Sleep(ttl / 3) {
				plain.send(renewals...).receive(tokens...)
			}
		}
		for i, h := range holders {
			if h.lost() || h.lock != nil && h.lock.Unlock() != nil {
				t.Errorf("hold %d was lost", i)
			}
		}
		stop()
		workers.Wait()
	})
}

func TestEarlyRenewalIsAppliedOrNotConfirmed(t *testing.T) {
	simulate(t, 3, "--groups 2", func(t *testing.T, c *sim.Cluster) {
		keys, holder, other := keysOfGroups(2), connect(t, c.Nodes[0]), connect(t, c.Nodes[1])
		time.Sleep(10 * time.Second) // the leaders spread, and a new one cannot serve during a slow command
		slow := fmt.Sprintf(`"%s"`, sim.Slow(3*time.Second))
		for _, busy := range []string{
			"SET " + keys[0] + "k " + slow,
			"MULTI; TTL " + keys[0] + "; SET " + keys[1] + " " + slow + "; EXEC", // holds the lock's key
			"MULTI; SWAPDB 1 2; SET " + keys[1] + " " + slow + "; EXEC",          // holds the whole group
		} {
			token := holder.expect("LOCK "+keys[0]+" me 2000", ":...").Int
			lines := strings.Split(busy, "; ")
			other.send(lines...)
			time.Sleep(500 * time.Millisecond)
			requireDuration(t, 0, 200*time.Millisecond, func() { holder.expect(fmt.Sprint("LOCK ", keys[0], " me 60000 TOKEN ", token, " EARLY"), "...") })
			for range lines {
				other.receive("...")
			}
			time.Sleep(10 * time.Second)
			holder.expect(fmt.Sprint("UNLOCK ", keys[0], " me TOKEN ", token), ":1")
		}
	})
}
