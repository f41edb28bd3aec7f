package raftfsm

import (
	"bufio"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/cespare/xxhash/v2"
)

// registry is the Machine of group 0: what the cluster knows of itself, as
// small named values. A command puts a value or, with no value, removes it.
type registry struct {
	mu     sync.RWMutex // guards values
	values map[string]string

	changed func(name, value string) // called after each change, without mu
}

// MetaGroup is the id of the group that holds the registry, and no user keys.
const MetaGroup = 0

// Names in the registry. They are in snapshots and never change.
const (
	nodePrefix  = "node/"  // + node id: a Member
	gonePrefix  = "gone/"  // + node id: the node has been removed and must not come back
	drainPrefix = "drain/" // + node id: the node should not lead; from feature version 2
	zonePrefix  = "zone/"  // + node id: its zone
	metaPrefix  = "meta/"  // + name: a value of Node.Meta

	placementName = "placement" // a placementRecord
)

// change is a command of the registry.
type change struct {
	Name  string  `json:"name"`
	Value *string `json:"value,omitempty"` // nil: remove
	Old   *string `json:"old,omitempty"`   // if set, the value must equal it; from feature version 2
	// With holds more values to set, before Name and under its condition; "" removes one.
	// From feature version 2.
	With map[string]string `json:"with,omitempty"`
}

// The replies of the registry.
var registryOK, registryConflict = []byte("ok"), []byte("conflict")

func newRegistry() *registry {
	return &registry{values: map[string]string{}, changed: func(_, _ string) {}}
}

// Apply implements Machine.
func (r *registry) Apply(index uint64, _ int64, cmds [][]byte) [][]byte {
	replies := make([][]byte, len(cmds))
	for i, cmd := range cmds {
		if len(cmd) == 0 {
			continue
		}
		var c change
		if err := json.Unmarshal(cmd, &c); err != nil {
			panic(fmt.Sprintf("log index %d of the meta group cannot be decoded: %v", index, err))
		}
		replies[i] = r.applyChange(c)
	}
	return replies
}

func (r *registry) applyChange(c change) []byte {
	if current, _ := r.get(c.Name); c.Old != nil && *c.Old != current {
		return registryConflict
	}
	r.mu.Lock()
	if c.Value == nil {
		delete(r.values, c.Name)
	} else {
		r.values[c.Name] = *c.Value
	}
	for name, value := range c.With {
		if r.values[name] = value; value == "" {
			delete(r.values, name)
		}
	}
	value := r.values[c.Name]
	r.mu.Unlock()
	for _, name := range slices.Sorted(maps.Keys(c.With)) {
		r.changed(name, c.With[name])
	}
	r.changed(c.Name, value)
	return registryOK
}

func (n *Node) registryChanged(name, value string) {
	if name == placementName && value != "" {
		n.NotePlacement(n.placement().Groups)
	}
	if rest, ok := strings.CutPrefix(name, metaPrefix); ok && n.cfg.OnMeta != nil {
		n.cfg.OnMeta(rest, value)
	}
	// A node that restarts while group 0 has no leader applies only its snapshot. With a
	// placement the data groups may be up then, and need a recent registry.
	if g := n.Group(MetaGroup); g != nil && n.placed.Load() {
		poke(g.wantSnap)
	}
}

// NextDeadline implements Machine: time changes nothing here.
func (r *registry) NextDeadline() int64 { return 0 }

// list is all values whose names begin with prefix, by the rest of their names.
func (r *registry) list(prefix string) map[string]string {
	r.mu.RLock()
	defer r.mu.RUnlock()
	out := map[string]string{}
	for name, v := range r.values {
		if rest, ok := strings.CutPrefix(name, prefix); ok {
			out[rest] = v
		}
	}
	return out
}

func (r *registry) get(name string) (string, bool) {
	r.mu.RLock()
	defer r.mu.RUnlock()
	value, found := r.values[name]
	return value, found
}

func (r *registry) has(name string) bool {
	_, found := r.get(name)
	return found
}

// frozenRegistry is a copy: the registry is small.
type frozenRegistry map[string]string

// Freeze implements Machine.
func (r *registry) Freeze() Frozen {
	r.mu.RLock()
	defer r.mu.RUnlock()
	return frozenRegistry(maps.Clone(r.values))
}

// WriteTo implements Frozen.
func (f frozenRegistry) WriteTo(w io.Writer) (int64, error) {
	b := f.encode()
	n, err := w.Write(append(binary.BigEndian.AppendUint64(nil, xxhash.Sum64(b)), b...))
	return int64(n), err
}

func (f frozenRegistry) encode() []byte {
	var b []byte
	for _, name := range slices.Sorted(maps.Keys(f)) {
		for _, s := range []string{name, f[name]} {
			b = binary.AppendUvarint(b, uint64(len(s)))
			b = append(b, s...)
		}
	}
	return b
}

// Hash implements Frozen.
func (f frozenRegistry) Hash() uint64 { return xxhash.Sum64(f.encode()) }

// Release implements Frozen.
func (f frozenRegistry) Release() {}

// Restore implements Machine.
func (r *registry) Restore(src io.Reader) error {
	b, err := io.ReadAll(bufio.NewReader(src))
	if err != nil {
		return err
	}
	if len(b) < 8 || binary.BigEndian.Uint64(b) != xxhash.Sum64(b[8:]) {
		return fmt.Errorf("registry: checksum does not match")
	}
	d := decoder{b: b[8:]}
	values := map[string]string{}
	for !d.failed && len(d.b) > 0 {
		name := d.text()
		values[name] = d.text()
	}
	if d.failed {
		return fmt.Errorf("registry: %w", errEntry)
	}
	r.mu.Lock()
	names := r.values // those that disappear are reported too
	r.values = values
	r.mu.Unlock()
	maps.Copy(names, values)
	r.changed(placementName, values[placementName]) // first, as other values may refer to its groups
	for _, name := range slices.Sorted(maps.Keys(names)) {
		r.changed(name, values[name])
	}
	return nil
}
