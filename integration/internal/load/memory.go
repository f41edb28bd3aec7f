package load

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"coordd/resp"
)

const (
	memoryLimit  = 2 << 20
	workingKeys  = 8 // of cacheValue bytes, which is a small part of the limit
	pressureKeys = 3 * memoryLimit / cacheValue
	// memorySettles is how long nodes may take to act on a change of their memory use.
	memorySettles = 3 * time.Second
)

// Memory returns the crew that alternates between ordinary work and memory pressure. Ordinary work is
// neither refused nor evicted, also after pressure. Under pressure a node keeps to its limit. It evicts
// other crews' keys, so it must work alone.
func Memory() Crew {
	return &owners{requests: "write below the memory limit", clients: 1, newClient: func(c keyOwner) func() {
		m := &memoryClient{keyOwner: c}
		return func() {
			policy := draw(c.worker, "noeviction", "allkeys-lru")
			m.repeat([]string{"CONFIG", "SET", "maxmemory", strconv.Itoa(memoryLimit), "maxmemory-policy", policy})
			m.press()
			m.work()
			if !m.watched && c.rand.IntN(2) == 0 {
				m.repeat([]string{"CHANGES", "PREFIX", "work:", "FROM", "$"})
				m.watched = true
				m.work()
			}
		}
	}}
}

type memoryClient struct {
	keyOwner
	watched bool // CHANGES follows the ordinary keys
}

// repeat sends commands until there is a reply to each that has nothing to do with a fault.
func (m *memoryClient) repeat(commands ...[]string) (replies []resp.Reply) {
	failed := func(r resp.Reply) bool { return r.IsError() && !isOutOfMemory(r) }
	answered := m.awaitCalm(memorySettles, func() bool {
		if !m.connect() {
			return false
		}
		var err error
		if replies, err = m.exchange(commands...); err != nil {
			m.hangUp()
		}
		return err == nil && !slices.ContainsFunc(replies, failed)
	})
	if !answered {
		m.Fault("memory: %.40q got %.200s", commands[0], describe(outcome{reply: resp.Array(replies...)}))
		return make([]resp.Reply, len(commands))
	}
	return replies
}

func isOutOfMemory(r resp.Reply) bool { return r.IsError() && strings.HasPrefix(r.Str, "OOM ") }

// press writes three times the limit to one group, and then deletes it.
func (m *memoryClient) press() {
	keys := numbered("{pressure}", pressureKeys)
	for some := range slices.Chunk(keys, workingKeys) {
		m.repeat(forEach(some, "SET", strings.Repeat("x", cacheValue))...)
		time.Sleep(observeInterval)
	}
	var stored int64
	withinLimit := m.awaitCalm(memorySettles, func() bool {
		stored = m.repeat(append([]string{"EXISTS"}, keys...))[0].Int * cacheValue
		return stored <= memoryLimit*3/2 // a node measures at intervals
	})
	if !withinLimit {
		m.Fault("over the memory limit: %d bytes are stored, and maxmemory is %d", stored, memoryLimit)
	}
	m.repeat(append([]string{"DEL"}, keys...))
}

// work rewrites a few keys, until it has written twice the limit.
func (m *memoryClient) work() {
	keys := numbered("work:", workingKeys)
	for round := range 2 * memoryLimit / (workingKeys * cacheValue) {
		var refusal int
		var left int64
		write := func() bool {
			refusal = slices.IndexFunc(m.repeat(forEach(keys, "SET", fmt.Sprintf("%*d", cacheValue, round))...), isOutOfMemory)
			time.Sleep(observeInterval)
			left = m.repeat(append([]string{"EXISTS"}, keys...))[0].Int
			return refusal < 0 && left == workingKeys
		}
		served := write()
		// The pressure takes a moment to end, and a node that catches up goes through it again.
		mayLag := round == 0 || !m.Board.calmSince(time.Now().Add(-memorySettles))
		if !served && mayLag {
			served = m.awaitCalm(memorySettles, write)
		}
		if !served {
			m.Fault("ordinary work (watched: %v): %d of %d keys are left, and a write was refused: %v", m.watched, left, workingKeys, refusal >= 0)
			return
		}
		m.crew.answered.Add(1)
	}
}
