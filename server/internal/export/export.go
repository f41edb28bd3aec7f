// Package export writes frozen views of a cluster's groups as an RDB file for Redis.
package export

import (
	"encoding/json"
	"io"
	"maps"
	"slices"
	"strings"

	"coordd/commands"
	"coordd/commands/script"
	blockstate "coordd/commands/state/block"
	"coordd/internal/hiddenkey"
	"coordd/internal/rdb"
	"coordd/ring"
	"coordd/store"
)

// Group runs Part.Write for one group, which may be on another node.
type Group func(w io.Writer, part *Part) (rdb.Summary, error)

// Source is what to export.
type Source struct {
	Groups        []Group
	Users         []string // ACL users, which are only reported
	Target        string   // for rdb.ParseTarget
	FunctionsOnly bool
}

// Write writes the file with the given RDB version in its header. The summary has the
// version that the data needs. Every call writes the same number of bytes.
func (s *Source) Write(w io.Writer, version int) (*rdb.Summary, error) {
	file, total := rdb.NewFileWriter(w, rdb.Target{}, version), &rdb.Summary{}
	for i, write := range s.Groups {
		summary, err := write(file, &Part{Target: s.Target, Functions: i == 0, Keys: !s.FunctionsOnly})
		if err != nil {
			return nil, err
		}
		total.Merge(summary)
	}
	if !s.FunctionsOnly {
		for _, name := range s.Users {
			total.Omitted.Add(rdb.OmittedUsers, rdb.KeyLabel(0, name))
		}
	}
	text, err := json.Marshal(total)
	if err != nil {
		return nil, err
	}
	file.Aux(rdb.SummaryField, string(text))
	return total, file.Close()
}

// Part is what one group adds to a file.
type Part struct {
	Target    string
	Functions bool // every group has them all
	Keys      bool
}

// Write writes the records of the slots that a group serves.
func (p Part) Write(w io.Writer, group *store.Frozen) (rdb.Summary, error) {
	target, err := rdb.ParseTarget(p.Target)
	if err != nil {
		return rdb.Summary{}, err
	}
	e, view := &exporter{file: rdb.NewPartWriter(w, target)}, group.View(ring.SlotOf)
	var scripts int
	if p.Functions {
		scripts = e.functions(view)
	}
	if p.Keys {
		for db := range store.Databases {
			if e.database(view.On(db)); e.err != nil {
				return rdb.Summary{}, e.err
			}
		}
		for range commands.FenceRecordCount(view) {
			e.Omitted.Add("fence records", "")
		}
		for range scripts {
			e.Omitted.Add(rdb.OmittedScripts, "")
		}
	}
	e.Version = e.file.Version()
	return e.Summary, e.file.Close()
}

type exporter struct {
	rdb.Summary
	file *rdb.FileWriter
	err  error
}

// functions writes the libraries, and counts the cached scripts.
func (e *exporter) functions(view *store.Tx) (scripts int) {
	libraries, scripts := script.Stored(view)
	for _, source := range libraries {
		if e.file.Function(source) {
			e.Functions++
		} else {
			e.Omitted.Add("function libraries", "")
		}
	}
	return scripts
}

// database writes one group's part of a database, with undelivered and unacknowledged
// items back in their keys.
func (e *exporter) database(view *store.Tx) {
	if view.Len()+view.Reserved().Len() == 0 {
		return
	}
	scratch := store.New(ring.SlotOf).Begin(1, 0).On(view.DB())
	reverted, failed := blockstate.RevertEscrows(view, scratch)
	for _, key := range failed {
		e.omit("replies on their way to blocked clients", view, key)
	}
	for _, list := range commands.ScheduledLists(view) {
		e.omit("scheduled items", view, list)
	}
	view.Reserved().Each(func(key string, _ store.Type) bool {
		if pool, ok := strings.CutPrefix(key, hiddenkey.DrainsPrefix); ok {
			e.omit("drains (the members are kept)", view, pool)
		}
		if list, ok := strings.CutPrefix(key, hiddenkey.JobIDsPrefix); ok {
			e.omit("chosen job IDs (the jobs are kept)", view, list)
		}
		if list, ok := strings.CutPrefix(key, hiddenkey.FlowPrefix); ok {
			e.omit("limits and pauses of queues (the jobs are kept)", view, list)
		}
		return true
	})
	hidden := commands.HiddenItems(view)
	view.Each(func(key string, t store.Type) bool {
		if (t == store.SetType || t == store.ZSetType) && commands.HasMemberState(view, key) {
			e.omit("member TTLs and DOWN marks (the members are kept and will not expire)", view, key)
		}
		if t != store.LockType && view.Attachments().AnyIn(key) {
			e.omit("leases (their keys and members are kept and will not expire)", view, key)
		}
		if t == store.LockType {
			e.omit("locks", view, key)
		} else if !reverted[key] {
			e.key(view, key, hidden)
		}
		return e.err == nil
	})
	for _, key := range slices.Sorted(maps.Keys(reverted)) {
		e.key(scratch, key, hidden)
	}
	for _, key := range slices.Sorted(maps.Keys(hidden)) { // queues with no visible item
		e.key(scratch, key, hidden)
	}
}

// key writes a key together with its hidden items, which it removes from the map.
func (e *exporter) key(tx *store.Tx, key string, hidden map[string][]string) {
	v, exists := commands.ValueAt(tx, key)
	if items := hidden[key]; items != nil {
		delete(hidden, key)
		if exists && v.Kind != rdb.List {
			e.omit("reserved and delayed items of queues whose key has another type now", tx, key)
		} else {
			v.Kind, v.Elems = rdb.List, append(v.Elems, items...)
			e.Requeued += int64(len(items))
		}
	} else if !exists {
		return
	}
	deadline, _ := tx.Deadline(key)
	var lost []string
	lost, e.err = e.file.Key(tx.DB(), key, &v, deadline)
	for _, what := range lost {
		e.omit(what, tx, key)
	}
	e.Keys++
}

func (e *exporter) omit(what string, tx *store.Tx, key string) {
	e.Omitted.Add(what, rdb.KeyLabel(tx.DB(), key))
}
