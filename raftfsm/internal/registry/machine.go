// Package registry is the state machine of the meta group: the cluster's members, their zones,
// tombstones and drain marks, the placement of replicas, and the application's own values.
package registry

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/cespare/xxhash/v2"

	"coordd/internal/varint"
	"coordd/raftfsm/internal/fsm"
)

// Registry is a map of small named values. A node's copy may lag; see Client.Sync.
type Registry struct {
	// OnChange is called after each change, and for every name after a restore. "" means removed.
	OnChange func(name, value string)
	// InitialGroups returns the number of data groups while there is no placement.
	InitialGroups func() int

	mu        sync.RWMutex // guards values
	values    Values
	placement atomic.Pointer[Record] // a cache
	members   sync.Map               // a cache of decodedMember, by ID
}

// Names in the registry. They are in snapshots and never change.
const (
	drainPrefix = "drain/"  // + node ID: the node should not lead
	zonePrefix  = "zone/"   // + node ID: its zone
	firstPrefix = "first/"  // + node ID: see FirstNode
	skippedName = "skipped" // see Skipped

	NodePrefix    = "node/"     // + node ID: a Member
	GonePrefix    = "gone/"     // + node ID: a tombstone, with the time of the removal in ms, or "yes" up to release 0.4.0
	MetaPrefix    = "meta/"     // + name: a value of the application
	PlacementName = "placement" // a Record
)

// change is a command of the registry.
type change struct {
	Name  string  `json:"name"`
	Value *string `json:"value,omitempty"` // nil: remove
	Old   *string `json:"old,omitempty"`   // if set, the value must equal it
	// With holds more values to set, before Name and under its condition; "" removes one.
	With map[string]string `json:"with,omitempty"`
}

const replyOK, replyConflict = "ok", "conflict"

// New returns an empty registry.
func New() *Registry {
	return &Registry{values: Values{}, OnChange: func(_, _ string) {}, InitialGroups: func() int { return 0 }}
}

// Apply implements fsm.Machine.
func (r *Registry) Apply(index uint64, _ int64, cmds [][]byte) [][]byte {
	replies := make([][]byte, len(cmds))
	for i, cmd := range cmds {
		if len(cmd) == 0 {
			continue
		}
		var c change
		if err := json.Unmarshal(cmd, &c); err != nil {
			panic(fmt.Sprintf("log index %d of the meta group cannot be decoded: %v", index, err))
		}
		replies[i] = []byte(r.apply(c))
	}
	return replies
}

func (r *Registry) apply(c change) (reply string) {
	if current, _ := r.Get(c.Name); c.Old != nil && *c.Old != current {
		return replyConflict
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
		r.OnChange(name, c.With[name])
	}
	if id, ok := strings.CutPrefix(c.Name, NodePrefix); ok {
		r.members.Delete(id)
	}
	r.OnChange(c.Name, value)
	return replyOK
}

// NextDeadline implements fsm.Machine. Time changes nothing here.
func (r *Registry) NextDeadline() int64 { return 0 }

// Get returns one value.
func (r *Registry) Get(name string) (string, bool) {
	r.mu.RLock()
	defer r.mu.RUnlock()
	value, found := r.values[name]
	return value, found
}

// List returns the values whose names begin with prefix, by the rest of their names.
func (r *Registry) List(prefix string) map[string]string {
	r.mu.RLock()
	defer r.mu.RUnlock()
	list := map[string]string{}
	for name, v := range r.values {
		if rest, ok := strings.CutPrefix(name, prefix); ok {
			list[rest] = v
		}
	}
	return list
}

// Freeze implements fsm.Machine. The registry is small, so it is copied.
func (r *Registry) Freeze() fsm.Frozen { return Values(r.List("")) }

// Restore implements fsm.Machine.
func (r *Registry) Restore(src io.Reader) error {
	b, err := io.ReadAll(src)
	if err != nil {
		return err
	}
	if len(b) < 8 || binary.BigEndian.Uint64(b) != xxhash.Sum64(b[8:]) {
		return errors.New("registry: checksum does not match")
	}
	in, values := varint.Reader{Rest: b[8:]}, Values{}
	for in.More() {
		name := in.Text()
		values[name] = in.Text()
	}
	if in.Err != nil {
		return fmt.Errorf("registry: %w", in.Err)
	}
	r.mu.Lock()
	names := r.values // those that disappear are reported too
	r.values = values
	r.mu.Unlock()
	r.members.Clear()
	maps.Copy(names, values)
	r.OnChange(PlacementName, values[PlacementName]) // first, as other values may refer to its groups
	for _, name := range slices.Sorted(maps.Keys(names)) {
		r.OnChange(name, values[name])
	}
	return nil
}

// Reset leaves only the given values of the application, in a registry that is read offline.
func (r *Registry) Reset(meta map[string]string) { r.values = MetaValues(meta) }

// Values is the content of a registry, by name.
type Values map[string]string

// MetaValues returns the application's values under their names in the registry.
func MetaValues(meta map[string]string) Values {
	values := make(Values, len(meta))
	for name, value := range meta {
		values[MetaPrefix+name] = value
	}
	return values
}

func (v Values) encode() (b []byte) {
	for _, name := range slices.Sorted(maps.Keys(v)) {
		b = varint.AppendBytes(varint.AppendBytes(b, name), v[name])
	}
	return b
}

// WriteTo implements fsm.Frozen.
func (v Values) WriteTo(w io.Writer) (int64, error) {
	n, err := w.Write(append(binary.BigEndian.AppendUint64(nil, v.Hash()), v.encode()...))
	return int64(n), err
}

// Hash implements fsm.Frozen.
func (v Values) Hash() uint64 { return xxhash.Sum64(v.encode()) }

// Release implements fsm.Frozen.
func (v Values) Release() {}
