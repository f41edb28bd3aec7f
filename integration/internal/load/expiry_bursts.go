package load

import (
	"fmt"
	"slices"
	"strconv"
	"time"

	"coordd/resp"
)

const (
	burstTTL      = 500 * time.Millisecond
	largestBurst  = 24
	burstReadPace = 4 * time.Millisecond
)

// ExpiryBursts returns the crew that reads while many keys, fields, members and reservations expire
// together. All are there before their deadline and none after it, and a queue's counts always add up.
func ExpiryBursts() Crew {
	return &owners{requests: "read around a burst of expiry", newClient: func(c keyOwner) func() {
		return func() {
			b := burst{keyOwner: c, tag: fmt.Sprint("{burst:", c.nextID.Add(1), "}"), size: 1 + c.rand.IntN(largestBurst)}
			if b.create() {
				b.readAroundDeadline()
			}
		}
	}}
}

// A burst is size things of each kind, all created by one transaction.
type burst struct {
	keyOwner
	tag     string
	size    int
	began   time.Time
	created span
}

// A burstRead counts the things of one kind that have not expired.
type burstRead struct {
	command []string
	count   func(resp.Reply) int64
	leased  bool // outages extend them
}

func (b *burst) create() bool {
	ttl, size := millis(burstTTL), strconv.Itoa(b.size)
	names := numbered(b.tag, b.size)
	commands := forEach(names, "SET", "1", "PX", ttl)
	for _, name := range names {
		commands = append(commands,
			[]string{"HSET", b.tag + "hash", name, "1"},
			[]string{"SADD", b.tag + "set", name},
			[]string{"PEXPIREMEMBER", b.tag + "set", name, ttl},
		)
	}
	commands = append(commands,
		slices.Concat([]string{"HPEXPIRE", b.tag + "hash", ttl, "FIELDS", size}, names),
		slices.Concat([]string{"LPUSH", b.tag + "queue"}, names),
		[]string{"RESERVE", b.tag + "queue", b.owner, "PX", ttl, "COUNT", size},
	)
	b.began = time.Now()
	b.created.from = b.now()
	_, ok := b.pipeline(transaction(commands...)...)
	b.created.to = b.now()
	return ok
}

func (b *burst) reads() []burstRead {
	number := func(r resp.Reply) int64 { return r.Int }
	length := func(r resp.Reply) int64 { return int64(len(r.Elems)) }
	return []burstRead{
		{command: append([]string{"EXISTS"}, numbered(b.tag, b.size)...), count: number},
		{command: []string{"HLEN", b.tag + "hash"}, count: number},
		{command: []string{"HKEYS", b.tag + "hash"}, count: length},
		{command: []string{"SCARD", b.tag + "set"}, count: number, leased: true},
		{command: []string{"SMEMBERS", b.tag + "set"}, count: length, leased: true},
		{command: []string{"QUEUEINFO", b.tag + "queue"}, count: b.reserved, leased: true},
	}
}

// reserved checks the counts of QUEUEINFO, and returns one.
func (b *burst) reserved(info resp.Reply) int64 {
	ready, reserved := field(info, "ready").Int, field(info, "reserved").Int
	if missing := int64(b.size) - ready - reserved; missing != 0 {
		b.Fault("missing jobs: %d, as QUEUEINFO of %s shows %d ready and %d reserved", missing, b.tag, ready, reserved)
	}
	return reserved
}

// readAroundDeadline repeats one read, since another could wait for the expiry on its behalf.
func (b *burst) readAroundDeadline() {
	read := draw(b.worker, b.reads()...)
	time.Sleep(time.Until(b.began.Add(burstTTL - 2*burstReadPace)))
	for pace := burstReadPace; b.connect(); pace = min(2*pace, time.Second) {
		asked := b.now()
		replies, ok := b.pipeline(read.command)
		if !ok {
			return
		}
		b.crew.answered.Add(1)
		left := read.count(replies[0])
		switch earliest := b.Clock.earliest(b.created.from, int64(burstTTL)); {
		case left != int64(b.size) && b.now()+int64(clockGrain) < earliest:
			b.Fault("early expiry: %q finds %d of %d at %v, which had to last until %v",
				read.command[:2], left, b.size, time.Duration(b.now()), time.Duration(earliest))
		case left > 0 && asked > b.latest(read):
			b.Fault("late expiry: %q finds %d at %v, which had to end by %v%s",
				read.command[:2], left, time.Duration(asked), time.Duration(b.latest(read)), b.Clock.forLeases().explain(asked, burstTTL))
		case left > 0:
			time.Sleep(pace)
			continue
		}
		return
	}
}

// latest is exact for a TTL in a cluster that has been left alone.
func (b *burst) latest(read burstRead) int64 {
	switch {
	case read.leased:
		return b.Clock.forLeases().latest(b.created.to, int64(burstTTL))
	case b.Board.calmSince(b.began):
		return b.created.to + int64(burstTTL+clockGrain)
	}
	return b.Clock.latest(b.created.to, int64(burstTTL))
}
