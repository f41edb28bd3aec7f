package block

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"coordd/internal/logcmd"
	"coordd/ring"
)

// Every item reaches exactly one client or stays in its list, and no client stays blocked
// beside an item, whatever the order of moves, effects, slot maps and departures.
func TestRandomMovesDeliverOnce(t *testing.T) {
	for seed := range uint64(10) {
		inRig(t, fmt.Sprint(seed), func(r *rig) {
			m := &moveStory{rig: r, rng: rand.New(rand.NewPCG(seed, 1)), thaw: map[*rigNode]func(){}}
			r.node("a")
			r.node("b")
			for range 200 {
				m.step()
			}
			m.check()
		})
	}
}

type moveStory struct {
	*rig
	rng     *rand.Rand
	finish  func() // of the move in progress
	thaw    map[*rigNode]func()
	clients []*rigClient
	keys    []string // of each client
	pushed  []string
}

func (m *moveStory) step() {
	n, group, key := m.nodes[m.rng.IntN(2)], m.rng.IntN(3), []string{"j", "k"}[m.rng.IntN(2)]
	recent := len(m.clients) - 1 - m.rng.IntN(4)
	switch action := m.rng.IntN(17); {
	case action < 4:
		keys := []string{key, key, "j k", "k j"}[action]
		m.clients, m.keys = append(m.clients, n.block(fmt.Sprint("BLPOP ", keys, " ", m.rng.IntN(2)))), append(m.keys, keys)
	case action < 6:
		if item := fmt.Sprintf("%03d", len(m.pushed)); m.do("RPUSH %s %s", key, item) != "WRONGGROUP" {
			m.pushed = append(m.pushed, item)
		}
	case action < 9 && m.finish != nil:
		m.finish()
		m.finish = nil
	case action == 6 && m.Map().Owner(ring.SlotOf(key)) != group:
		m.finish = m.release(group, key)
	case action == 9:
		n.step(group)
	case action == 10:
		n.resume(m.rng.IntN(2) == 0, group)
	case action < 13 && m.thaw[n] != nil:
		m.thaw[n]()
		delete(m.thaw, n)
	case action == 12:
		m.thaw[n] = n.freezeMap()
	case action == 13 && recent >= 0 && len(m.keys[recent]) == 1: // see loadUndo
		m.clients[recent].leave()
	case action == 14 && recent >= 0:
		m.clients[recent].unblock()
	case action == 15 && group < m.Map().Groups:
		m.Do(group, logcmd.Forget, n.blocker.node.ID, "0")
	default:
		m.sleep(200 * time.Millisecond)
	}
}

func (m *moveStory) check() {
	if m.finish != nil {
		m.finish()
	}
	for _, n := range m.nodes {
		if thaw := m.thaw[n]; thaw != nil {
			thaw()
		}
		n.resume(false, 0, 1, 2)
	}
	m.sleep(2 * time.Second)
	found := strings.Fields(m.do("LRANGE j 0 -1") + " " + m.do("LRANGE k 0 -1"))
	for i, c := range m.clients {
		if _, item, ok := strings.Cut(c.outcome(), " "); ok {
			found = append(found, item)
		}
		for key := range strings.FieldsSeq(m.keys[i]) {
			if c.outcome() == "blocked" && m.do("LLEN %s", key) != "0" {
				m.t.Errorf("a client of %q is blocked although %s has items", m.keys[i], key)
			}
		}
		c.leave()
	}
	if slices.Sort(found); !slices.Equal(found, m.pushed) {
		m.t.Errorf("pushed %d items, found %v", len(m.pushed), found)
	}
}
