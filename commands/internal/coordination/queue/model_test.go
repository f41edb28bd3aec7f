package queue_test

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"
	"testing"

	"pgregory.net/rapid"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/commands/internal/enginetest"
	"coordd/resp"
	"coordd/store"
)

// queueModel is a queue with reservations, as naive as can be. Values are
// different from one another, so that tries are exact.
type queueModel struct {
	now   int64
	list  []string // left to right
	tries map[string]int64
	out   map[string]*modelItem // by ticket
	dead  []string              // left to right
	acked map[string]bool
	alone map[string]bool // the items whose last delivery timed out with MAXTRIES
	taken int             // by others
}

type modelItem struct {
	value   string
	until   int64
	most    int64
	delayed bool
	batched bool
}

// pass lets time go on: what is due comes back, the earliest last, so that it is the
// first to be taken. Within a millisecond, timeouts count as earlier than delays.
func (m *queueModel) pass(now int64) {
	m.now = now
	for {
		last := ""
		for ticket, i := range m.out {
			if i.until > now {
				continue
			}
			if l := m.out[last]; l == nil || i.until > l.until || i.until == l.until && (i.delayed && !l.delayed || i.delayed == l.delayed && greater(ticket, last)) {
				last = ticket
			}
		}
		if last == "" {
			return
		}
		i := m.out[last]
		delete(m.out, last)
		if m.alone[i.value] = i.most != 0 && !i.delayed; m.alone[i.value] && i.batched {
			m.tries[i.value] = min(m.tries[i.value], i.most-1)
		}
		m.back(i)
	}
}

// greater compares numbers that are texts.
func greater(a, b string) bool { return len(a) > len(b) || len(a) == len(b) && a > b }

func (m *queueModel) back(i *modelItem) {
	if i.most != 0 && m.tries[i.value] >= i.most && !i.delayed {
		m.dead = append([]string{i.value}, m.dead...)
		return
	}
	m.list = append(m.list, i.value)
}

// TestQueueModel plays random words of a queue on an engine and on the model, and
// has everything that is not acknowledged be somewhere, once.
func TestQueueModel(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		table := commands.NewTable(commands.DataGroups()...)
		e := commands.NewEngine(table, store.New(enginetest.Slot))
		m := &queueModel{now: 1000, tries: map[string]int64{}, out: map[string]*modelItem{}, acked: map[string]bool{}, alone: map[string]bool{}}
		var index uint64
		do := func(args ...string) resp.Reply {
			index++
			wire := e.Apply(index, m.now, [][]byte{core.EncodeCommand(nil, 0, args)})
			reply, _, err := resp.Parse(bytes.Clone(wire[0]))
			if err != nil {
				t.Fatal(err)
			}
			return reply
		}
		pushed := 0
		tickets := func() []string {
			all := []string{"9223372036854775807"}
			for ticket := range m.out {
				all = append(all, ticket)
			}
			slices.Sort(all)
			return all
		}
		t.Repeat(map[string]func(*rapid.T){
			"": func(t *rapid.T) { m.require(t, do, pushed) },
			"push": func(t *rapid.T) {
				value := fmt.Sprint("v", pushed)
				pushed++
				m.list = append([]string{value}, m.list...)
				do("LPUSH", "q", value)
			},
			"push right": func(t *rapid.T) {
				value := fmt.Sprint("v", pushed)
				pushed++
				m.list = append(m.list, value)
				do("RPUSH", "q", value)
			},
			"take": func(t *rapid.T) {
				if len(m.list) == 0 {
					t.Skip()
				}
				at := rapid.IntRange(0, len(m.list)-1).Draw(t, "at")
				do("LREM", "q", "1", m.list[at])
				m.list = slices.Delete(m.list, at, at+1)
				m.taken++
			},
			"pass": func(t *rapid.T) { m.pass(m.now + rapid.Int64Range(1, 60).Draw(t, "ms")) },
			"reserve": func(t *rapid.T) {
				px, n, most := rapid.Int64Range(1, 100).Draw(t, "px"), rapid.IntRange(1, 3).Draw(t, "n"), rapid.Int64Range(0, 3).Draw(t, "most")
				args := []string{"RESERVE", "q", "w", "PX", fmt.Sprint(px), "COUNT", fmt.Sprint(n)}
				if most > 0 {
					args = append(args, "MAXTRIES", fmt.Sprint(most))
				}
				m.reserve(t, do(args...), px, n, most)
			},
			"ack": func(t *rapid.T) {
				ticket := rapid.SampledFrom(tickets()).Draw(t, "ticket")
				want := int64(0)
				if i := m.out[ticket]; i != nil && !i.delayed {
					want = 1
					m.acked[i.value] = true
					delete(m.out, ticket)
				}
				if got := do("ACK", "q", ticket).Int; got != want {
					t.Fatalf("ACK %s: %d, want %d", ticket, got, want)
				}
			},
			"nack": func(t *rapid.T) {
				ticket := rapid.SampledFrom(tickets()).Draw(t, "ticket")
				i := m.out[ticket]
				want := int64(0)
				args := []string{"NACK", "q", ticket}
				delay := rapid.Int64Range(0, 50).Draw(t, "delay")
				if delay > 0 {
					args = append(args, "DELAY", fmt.Sprint(delay))
				}
				if i != nil && !i.delayed {
					want, m.alone[i.value] = 1, false
					if delay == 0 || i.most != 0 && m.tries[i.value] >= i.most {
						delete(m.out, ticket)
						m.back(i)
					} else {
						i.delayed, i.until = true, m.now+delay
					}
				}
				if got := do(args...).Int; got != want {
					t.Fatalf("NACK %s: %d, want %d", ticket, got, want)
				}
			},
			"extend": func(t *rapid.T) {
				ticket := rapid.SampledFrom(tickets()).Draw(t, "ticket")
				px := rapid.Int64Range(1, 100).Draw(t, "px")
				want := int64(0)
				if i := m.out[ticket]; i != nil && !i.delayed {
					want, i.until = 1, m.now+px
				}
				if got := do("EXTEND", "q", ticket, "PX", fmt.Sprint(px)).Int; got != want {
					t.Fatalf("EXTEND %s: %d, want %d", ticket, got, want)
				}
			},
			"restore": func(t *rapid.T) {
				fresh := commands.NewEngine(table, store.New(enginetest.Slot))
				if err := fresh.Restore(bytes.NewReader(enginetest.FrozenSnapshot(t, e))); err != nil {
					t.Fatal(err)
				}
				if fresh.Hash() != e.Hash() {
					t.Fatal("hashes differ after a restore")
				}
				e = fresh
			},
		})
	})
}

// reserve takes over what RESERVE has answered, and checks it.
func (m *queueModel) reserve(t *rapid.T, reply resp.Reply, px int64, n int, most int64) {
	taken := reply.Elems
	for n > 0 && len(m.list) > 0 {
		last := len(m.list) - 1
		value := m.list[last]
		if m.alone[value] && len(taken) < len(reply.Elems) {
			break
		}
		m.list = m.list[:last]
		if most != 0 && m.tries[value] >= most {
			m.dead = append([]string{value}, m.dead...)
			continue
		}
		m.tries[value]++
		if len(taken) == 0 {
			t.Fatalf("RESERVE did not give %s", value)
		}
		got := taken[0].Elems
		taken = taken[1:]
		if got[1].Str != value || got[2].Int != m.tries[value] {
			t.Fatalf("RESERVE gave %s at try %d, want %s at %d", got[1].Str, got[2].Int, value, m.tries[value])
		}
		m.out[strconv.FormatInt(got[0].Int, 10)] = &modelItem{value: value, until: m.now + px, most: most, batched: len(reply.Elems) > 1}
		if n--; m.alone[value] {
			break
		}
	}
	if len(taken) > 0 {
		t.Fatalf("RESERVE gave too much: %v", taken)
	}
}

// require compares all that can be seen, and counts that every item is somewhere.
func (m *queueModel) require(t *rapid.T, do func(args ...string) resp.Reply, pushed int) {
	for key, want := range map[string][]string{"q": m.list, "{q}:dead": m.dead} {
		var got []string
		for _, r := range do("LRANGE", key, "0", "-1").Elems {
			got = append(got, r.Str)
		}
		if !slices.Equal(got, want) {
			t.Fatalf("%s holds %q, want %q", key, got, want)
		}
	}
	if n := len(m.list) + len(m.dead) + len(m.out) + len(m.acked) + m.taken; n != pushed {
		t.Fatalf("%d items of %d", n, pushed)
	}
	info := do("QUEUEINFO", "q").Elems
	if reserved := info[3].Int + info[5].Int; reserved != int64(len(m.out)) {
		t.Fatalf("%d items out of sight, want %d", reserved, len(m.out))
	}
}
