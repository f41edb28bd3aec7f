package shared

import (
	"context"
	"maps"
	"strconv"
	"strings"
	"sync"
)

// Registry is the part of raftfsm.Node that this package uses.
type Registry interface {
	SwapMetaWith(ctx context.Context, name, old, value string, others map[string]string) (bool, error)
}

// Content is one version of a table. Version 0 means that it was never changed.
type Content struct {
	Version uint64
	Values  map[string]string
}

// Table follows a map in the registry, which has one value per entry and one for the version.
// Entries are quoted, since they may be empty or binary. It is safe for concurrent use.
type Table struct {
	name string

	mu      sync.Mutex        // guards all below
	pending map[string]string // the entries of the next version
	current Content           // Values is nil until the table exists, and is read-only
}

// Tables are all tables of a node.
type Tables struct{ Settings, Users *Table }

// NewTables returns tables that are not in the registry yet.
func NewTables() Tables {
	return Tables{&Table{name: "settings", pending: map[string]string{}}, &Table{name: "users", pending: map[string]string{}}}
}

// The version's name sorts after those of the entries, so the registry reports it last.
func (t *Table) versionName() string { return t.name + ":version" }
func (t *Table) entryPrefix() string { return t.name + "/" }

// Observe takes a change of the registry, and reports whether it completes a version.
func (t *Table) Observe(name, value string) (c Content, complete bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if quoted, ok := strings.CutPrefix(name, t.entryPrefix()); ok {
		key, _ := strconv.Unquote(quoted)
		if t.pending[key], _ = strconv.Unquote(value); value == "" {
			delete(t.pending, key)
		}
	}
	if complete = name == t.versionName() && value != ""; complete {
		version, _ := strconv.ParseUint(value, 10, 64)
		t.current = Content{version, maps.Clone(t.pending)}
	}
	return t.current, complete
}

// Content returns the newest version that was observed.
func (t *Table) Content() Content {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.current
}

// Change sets and removes entries if the table is still at a version, and reports whether it was.
func (t *Table) Change(ctx context.Context, r Registry, version uint64, set map[string]string, remove []string) (bool, error) {
	entries := t.entries(set)
	for _, key := range remove {
		entries[t.entryPrefix()+strconv.QuoteToASCII(key)] = ""
	}
	return r.SwapMetaWith(ctx, t.versionName(), strconv.FormatUint(version, 10), strconv.FormatUint(version+1, 10), entries)
}

func (t *Table) entries(values map[string]string) map[string]string {
	entries := map[string]string{}
	for key, value := range values {
		entries[t.entryPrefix()+strconv.QuoteToASCII(key)] = strconv.QuoteToASCII(value)
	}
	return entries
}

// Exist reports whether the tables are in the registry. Users are always reported last.
func (ts Tables) Exist() bool { return ts.Users.Content().Values != nil }

// Encode returns the registry values of tables with the given contents.
func (ts Tables) Encode(settings, users Content) map[string]string {
	values := ts.Settings.entries(settings.Values)
	maps.Copy(values, ts.Users.entries(users.Values))
	values[ts.Settings.versionName()] = strconv.FormatUint(settings.Version, 10)
	values[ts.Users.versionName()] = strconv.FormatUint(users.Version, 10)
	return values
}

// Create stores the tables in the registry, unless they exist.
func (ts Tables) Create(ctx context.Context, r Registry, settings, users Content) error {
	values, name := ts.Encode(settings, users), ts.Users.versionName()
	version := values[name]
	delete(values, name)
	_, err := r.SwapMetaWith(ctx, name, "", version, values)
	return err
}
