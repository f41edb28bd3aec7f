package shards

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"coordd/frontend/shard"
	"coordd/raftfsm"
	"coordd/ring"
)

// MapName is the name of the slot map in the registry.
const MapName = "slotmap"

// mapWait is how long a refused command waits for a new map before it is tried again.
const mapWait = 20 * time.Millisecond

type storedMap struct {
	Epoch  uint64
	Ranges []ring.Range
}

// EncodeMap returns the registry value of a slot map.
func EncodeMap(epoch uint64, r ring.Ring) string {
	text, _ := json.Marshal(storedMap{epoch, r.Ranges()}) // numbers always encode
	return string(text)
}

// DecodeMap is the inverse of EncodeMap. An empty value is the map at bootstrap.
func DecodeMap(value string, initialGroups int) (epoch uint64, r ring.Ring, err error) {
	if value == "" {
		return 0, ring.New(initialGroups), nil
	}
	var m storedMap
	if err = json.Unmarshal([]byte(value), &m); err == nil {
		r, err = ring.FromRanges(m.Ranges)
	}
	if err != nil {
		return 0, r, fmt.Errorf("slot map: %w", err)
	}
	return m.Epoch, r, nil
}

// Map implements shard.Cluster.
func (c *Cluster) Map() *shard.Map { return c.current.Load() }

// AwaitMap implements shard.Cluster.
func (c *Cluster) AwaitMap(ctx context.Context, stale *shard.Map) error {
	select {
	case <-stale.Replaced:
	case <-time.After(mapWait):
	case <-ctx.Done():
	}
	if ctx.Err() != nil {
		return raftfsm.ErrUnavailable
	}
	return nil
}

func (c *Cluster) updateMap(change func(*shard.Map)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	next, old := *c.Map(), c.replaced
	change(&next)
	c.replaced = make(chan struct{})
	next.Replaced = c.replaced
	c.current.Store(&next)
	close(old)
}

// InitialRing returns the map at bootstrap. Unlike Map, it may be read during apply.
func (c *Cluster) InitialRing() ring.Ring { return *c.initial.Load() }

// SetInitialGroups records the number of groups at bootstrap.
func (c *Cluster) SetInitialGroups(groups int) {
	if c.initial.Load() != nil {
		return
	}
	initial := ring.New(groups)
	c.updateMap(func(m *shard.Map) {
		if m.Groups = max(m.Groups, groups); m.Ring == (ring.Ring{}) {
			m.Ring = initial
		}
	})
	c.initial.Store(&initial)
}

// Placed reports whether nodes may host different groups.
func (c *Cluster) Placed() bool { return c.placed.Load() }

// SetPlaced implements raftfsm.Config.OnPlacement.
func (c *Cluster) SetPlaced(groups int) {
	if !c.placed.Swap(true) || groups > c.Map().Groups {
		c.updateMap(func(m *shard.Map) { m.Groups = max(m.Groups, groups) })
	}
}

// SetMap puts a slot map into effect, unless it is older than the current one.
func (c *Cluster) SetMap(value string) error {
	if value == "" {
		return nil
	}
	epoch, r, err := DecodeMap(value, 0)
	if err == nil && epoch > c.Map().Epoch {
		c.updateMap(func(m *shard.Map) {
			if epoch > m.Epoch {
				m.Epoch, m.Ring = epoch, r
			}
		})
	}
	return err
}

// Active returns the IDs of the groups that own slots. The others are idle.
func Active(m *shard.Map) (ids []int) {
	var owns [ring.MaxGroups + 1]bool
	for slot := range uint16(ring.Slots) {
		owns[m.Ring.Owner(slot)] = true
	}
	for id, active := range owns {
		if active {
			ids = append(ids, id)
		}
	}
	return ids
}
