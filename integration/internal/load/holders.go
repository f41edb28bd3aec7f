package load

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"coordd/client"
	"coordd/internal/wait"
)

const (
	// clientFailover is how long the Go client may take to leave a failed node and renew at another.
	clientFailover = 2500 * time.Millisecond
	// clientRecovery is how long after the last fault it may wait for a reply: its read timeout and a retry.
	clientRecovery = 20 * time.Second
	holderName     = "the-holder"
)

// Holders returns the crew that drives every kind of hold through the Go client. A hold that is renewed
// in time is kept and has one holder. A dead holder's is freed, a replaced holder is told, and the
// waiting program gets its turn.
func Holders() Crew {
	kinds := holdKinds()
	return &owners{requests: "hold of the Go client", clients: len(kinds), newClient: func(c keyOwner) func() {
		turn := c.id
		return func() {
			turn++
			t := tenure{keyOwner: c, kind: kinds[turn%len(kinds)], key: fmt.Sprint("hold:", c.id, ":", turn), began: time.Now()}
			t.configuredTTL = draw(c.worker, 0, 2*time.Second, 2*time.Second, 4*time.Second)
			t.ttl = cmp.Or(t.configuredTTL, t.kind.defaultTTL)
			t.play()
		}
	}}
}

// A tenure is one hold from its grant to its successor.
type tenure struct {
	keyOwner
	kind               holdKind
	key                string
	configuredTTL, ttl time.Duration
	began              time.Time

	holder claim
	hold   hold
	// stranded is when the holder last had no node to turn to, or could not tell that its own was of no use.
	stranded time.Time
}

func (t *tenure) report(what, format string, args ...any) {
	detail := fmt.Sprintf(format, args...) + t.Clock.forLeases().explain(t.now(), t.ttl)
	t.Fault("%s: %s %s with a TTL of %v %s", what, t.kind.name, t.key, t.ttl, detail)
}

// launch starts a program, which dies with ctx. Its db is nil if no node answers.
func (t *tenure) launch(ctx context.Context, who string) claim {
	return claim{t.dialGo(ctx, 0), t.key, who, t.configuredTTL}
}

func (t *tenure) play() {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	t.holder = t.launch(ctx, holderName)
	successor := t.launch(ctx, "successor")
	if t.holder.db == nil || successor.db == nil || !t.acquire(ctx) {
		return
	}
	if t.rand.IntN(3) == 0 {
		t.addDyingContender(ctx)
	}
	succeeded := t.contend(ctx, successor)
	lasts := t.ttl
	if t.checkKept(succeeded) {
		lasts = t.end(ctx)
	}
	t.holder.db.Close()
	t.checkFreed(lasts)
	t.checkSuccession(succeeded)
	t.crew.answered.Add(1)
}

func (t *tenure) acquire(ctx context.Context) bool {
	var err error
	done := make(chan struct{})
	go func() { // ends with ctx
		defer close(done)
		t.hold, err = t.kind.acquire(ctx, t.holder)
	}()
	returned := t.awaitCalm(t.ttl+clientRecovery, func() bool {
		t.noteStranded()
		return wait.IsClosed(done)
	})
	if !returned {
		t.report("not granted", "is free")
		return false
	}
	if err != nil && t.Board.calmSince(t.began) {
		t.report("not granted", "is free: %v", err)
	}
	return err == nil
}

// addDyingContender puts a program ahead of the successor, which dies while it waits.
func (t *tenure) addDyingContender(ctx context.Context) {
	ctx, kill := context.WithCancel(ctx)
	defer kill()
	if contender := t.launch(ctx, "contender"); contender.db != nil {
		t.contend(ctx, contender)
		time.Sleep(2 * observeInterval)
	}
}

// contend returns a channel that is closed when a program has succeeded the holder.
func (t *tenure) contend(ctx context.Context, c claim) <-chan struct{} {
	succeeded := make(chan struct{})
	go func() { // ends with ctx
		for {
			began := time.Now()
			err := t.kind.succeed(ctx, c)
			if err == nil {
				close(succeeded)
				return
			}
			if !wait.Sleep(ctx, observeInterval) {
				return
			}
			if t.Board.calmSince(began.Add(-clientFailover)) {
				t.report("wait failed", "for %s: %v", c.who, err)
			}
		}
	}()
	return succeeded
}

func (t *tenure) noteStranded() {
	if now := t.now(); t.Board.allHurt() || t.Clock.afterCuts(now) > now {
		t.stranded = time.Now()
	}
}

// checkKept lets the holder work for a while, and reports whether it still holds.
func (t *tenure) checkKept(succeeded <-chan struct{}) bool {
	const longest = 15 * time.Second
	work := time.Second + time.Duration(t.rand.Int64N(int64(min(2*t.ttl, longest))))
	for end := time.Now().Add(work); time.Now().Before(end); time.Sleep(observeInterval) {
		t.noteStranded()
		replaced := wait.IsClosed(succeeded)
		lost := wait.IsClosed(t.hold.lost)
		switch {
		case !replaced && !lost:
			continue
		case t.clocksWereWrong():
		case !lost && !t.kind.rejoins:
			t.report("two holders", "has passed on, and its holder has not been told")
		case t.couldRenew():
			t.report("not kept", "was lost")
		}
		return false
	}
	return true
}

func (t *tenure) clocksWereWrong() bool {
	from := int64(t.began.Sub(t.start))
	return t.Clock.earliest(from, t.now()-from) == from
}

// couldRenew reports whether the faults before a loss have left the client enough time. It renews
// after a third of the TTL, and gives up after nine tenths.
func (t *tenure) couldRenew() bool {
	from := time.Now().Add(-t.ttl)
	if t.kind.rejoins {
		from = t.began
	}
	if t.stranded.After(from) {
		return false
	}
	away := time.Duration(t.Clock.forLeases().allowed.downtime(int64(from.Sub(t.start)), t.now()))
	if t.Board.faultSince(from) {
		away += clientFailover
	}
	return away < t.ttl/3
}

// end releases the hold, takes it away or leaves it to a holder that dies. It returns how long it may outlast the holder.
func (t *tenure) end(ctx context.Context) time.Duration {
	switch n := t.rand.IntN(5); {
	case n == 0:
		err := t.hold.release()
		if t.Board.calmSince(t.began) {
			if err != nil {
				t.report("not released", "got %v", err)
			}
			return 0
		}
	case n <= 2 && t.kind.name == "lock" && t.rand.IntN(3) > 0:
		if t.downgrade(ctx) {
			t.checkTold("downgraded")
		}
	case n <= 2 && t.hold.removal != nil:
		if t.remove() {
			t.checkTold("removed")
		}
	}
	return t.ttl
}

func (t *tenure) remove() bool {
	if !t.connect() {
		return false
	}
	_, f := t.exec(t.hold.removal)
	return f == answered
}

// downgrade takes a read lock within the holder's write lock, and reports whether that lets readers in.
func (t *tenure) downgrade(ctx context.Context) bool {
	_, err := client.TryAcquire(ctx, t.holder.db, t.key, client.LockConfig{TTL: t.configuredTTL, Owner: holderName, Shared: true})
	state, _ := t.inspect()
	return err == nil && strings.Contains(state, "mode shared")
}

// inspect returns the server's view of the hold.
func (t *tenure) inspect() (state string, ok bool) {
	if !t.connect() {
		return "", false
	}
	replies, ok := t.pipeline(slices.Insert(slices.Clone(t.kind.inspect), 1, t.key))
	if !ok {
		return "", false
	}
	return describe(outcome{reply: replies[0]}), true
}

// checkTold requires the holder to learn of its loss within its TTL and the longest command. No fault
// excuses it from that, except for a member, which has only the server to tell it.
func (t *tenure) checkTold(how string) {
	from := t.now()
	told := func() bool { return wait.IsClosed(t.hold.lost) }
	if t.kind.rejoins {
		if !t.awaitCalm(t.ttl, told) && t.Board.calmSince(t.began) {
			t.report("not told", "was %s", how)
		}
		return
	}
	for ; !told(); time.Sleep(observeInterval) {
		waited := t.now() - from
		if waited > int64(t.ttl)+t.Clock.forLeases().allowed.longestCommand(from, t.now()) {
			t.report("not told", "was %s %v ago", how, time.Duration(waited))
			return
		}
	}
}

// checkFreed requires the hold of a holder that has just died to end in time.
func (t *tenure) checkFreed(lasts time.Duration) {
	died := t.now()
	delayed := t.Board.faultSince(time.Now().Add(-clientFailover))
	t.awaitCalm(time.Hour, func() bool {
		asked := t.now()
		state, ok := t.inspect()
		if !ok || !strings.Contains(state, holderName) {
			return ok
		}
		clock := t.Clock.forLeases()
		latest := clock.latest(died, int64(lasts))
		if delayed && latest < asked { // a node may pass on a renewal at the last moment
			latest = clock.latest(latest, int64(lasts))
		}
		if t.kind.attached {
			latest = t.Clock.afterCuts(latest)
		}
		if asked <= latest {
			return false
		}
		t.report("not freed", "had to end by %v, and is held %v after its holder died", time.Duration(latest), time.Duration(asked-died))
		return true
	})
}

// checkSuccession requires the waiting program to get its turn. After a fault, the contender may
// have got the hold although it is dead.
func (t *tenure) checkSuccession(succeeded <-chan struct{}) {
	done := func() bool { return wait.IsClosed(succeeded) }
	if t.awaitCalm(leaseSlack, done) {
		return
	}
	if t.Board.calmSince(t.began) || !t.awaitCalm(2*t.ttl+clientRecovery, done) {
		t.report("no successor", "has ended, and another program still waits for it")
	}
}
