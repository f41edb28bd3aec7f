package raftfsm

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/hashicorp/raft"

	"coordd/raftfsm/internal/storage"
)

var errHostedElsewhere = errors.New("its replicas were on other nodes")

func (r *Recovery) sources() []*examination {
	return append([]*examination{&r.examination}, r.others...)
}

func (r *Recovery) openOthers(dirs []string) error {
	cluster := r.folder.Node.Cluster
	for _, dir := range dirs {
		if slices.ContainsFunc(r.sources(), func(x *examination) bool { return sameDir(x.folder.Path, dir) }) {
			continue
		}
		x, err := examine(dir)
		if err != nil {
			return err
		}
		r.others = append(r.others, x)
		node, err := storage.ReadNodeFile(dir)
		if err != nil {
			return fmt.Errorf("cannot tell which cluster %s belongs to: %w", dir, err)
		}
		if cluster = cmp.Or(cluster, node.Cluster); node.Cluster != cluster {
			return fmt.Errorf("%s belongs to cluster %s, not %s", dir, node.Cluster, cluster)
		}
		x.checkNode()
		r.groups = node.Groups
	}
	return nil
}

func sameDir(a, b string) bool {
	first, errFirst := os.Stat(a)
	second, errSecond := os.Stat(b)
	return errFirst == nil && errSecond == nil && os.SameFile(first, second)
}

func (r *Recovery) gatherGroups() error {
	// Without the registry the node only forgets the others, as it should.
	r.states = []*replayed{cmp.Or(r.newestReplica(MetaGroup), &replayed{fsm: offlineFSM(MetaGroup, newRegistry())})}
	var placed placementRecord
	if text, _ := r.registry().get(placementName); json.Unmarshal([]byte(text), &placed) == nil && r.folder.Node.ID == "" {
		r.groups = placed.Groups - len(placed.Founders)
	}
	if r.groups == 0 {
		return fmt.Errorf("%s has no key groups: there is nothing to recover", r.folder.Path)
	}
	groups := max(r.groups, placed.Groups)
	for _, x := range r.sources() {
		groups = max(groups, x.folder.Node.AllGroups())
	}
	for id := range uint32(groups) {
		r.states = append(r.states, r.newestReplica(id+1))
	}
	for _, x := range r.others {
		for _, f := range x.findings {
			f.Path = filepath.Join(x.folder.Path, f.Path)
			r.findings = append(r.findings, f)
		}
	}
	return nil
}

// newestReplica returns the state with the most up-to-date log, as Raft defines it, or nil.
func (r *Recovery) newestReplica(id uint32) (newest *replayed) {
	var from *examination
	r.missing[id] = errHostedElsewhere
	for _, x := range r.sources() {
		if node := x.folder.Node; node.ID != "" && !node.Hosts(id) {
			continue
		}
		state, err := x.newestState(id, r.newMachine, r.newSkipper(id))
		if err != nil {
			r.missing[id] = err
		} else if newest == nil || cmp.Or(cmp.Compare(state.term, newest.term), cmp.Compare(state.index, newest.index)) > 0 {
			newest, from = state, x
		}
	}
	if newest == nil {
		return nil
	}
	node, path := from.folder.Node, from.folder.GroupPath(id)
	votes := slices.ContainsFunc(newest.configuration.Servers, func(s raft.Server) bool { return string(s.ID) == node.ID && s.Suffrage == raft.Voter })
	newest.standby = node.PlacedGroups > 0 && (!votes || newest.index < node.Replicas[id].Floor)
	if len(r.others) > 0 {
		from.good(path, "the newest replica of group %d", id)
	}
	r.term = max(r.term, newest.term)
	return newest
}

func (r *Recovery) registry() *registry { return r.states[MetaGroup].fsm.machine.(*registry) }

// forget removes the registry values with any of the prefixes.
func (r *Recovery) forget(prefixes ...string) {
	for _, prefix := range prefixes {
		maps.DeleteFunc(r.registry().values, func(name, _ string) bool { return strings.HasPrefix(name, prefix) })
	}
}

func (r *Recovery) complete() error {
	for id := range uint32(r.Groups()) {
		if _, err := r.Machine(id + 1); err != nil {
			return err
		}
	}
	return nil
}

// Groups returns the number of data groups. It is 0 if Commit only finishes an interrupted
// recovery; the methods below must not be called then.
func (r *Recovery) Groups() int { return max(len(r.states)-1, 0) }

// InitialGroups is Node.InitialGroups of the old cluster.
func (r *Recovery) InitialGroups() int { return r.groups }

// Machine returns the state of a data group, which the caller may change, or why it is missing.
func (r *Recovery) Machine(id uint32) (Machine, error) {
	if r.states[id] == nil {
		return nil, fmt.Errorf("group %d: %w", id, r.missing[id])
	}
	return r.states[id].fsm.machine, nil
}

// Partial reports whether the newest replica of a data group was being added or removed, so
// that it may lack much of the data.
func (r *Recovery) Partial(id uint32) bool { return r.states[id] != nil && r.states[id].standby }

// Replace gives a missing group a machine at the log position and time of another group.
func (r *Recovery) Replace(id, like uint32, m Machine) {
	model, f := r.states[like], offlineFSM(id, m)
	f.raiseFeatureVersion(int64(model.fsm.feature.Load()))
	f.wallOffset.Store(model.fsm.wallOffset.Load())
	f.setLogTime(model.fsm.logTime.Load())
	f.applied.set(model.index)
	r.states[id] = &replayed{fsm: f, index: model.index, term: model.term}
}

// KeepGroups drops all but the first n data groups.
func (r *Recovery) KeepGroups(n int) { r.states, r.node.Groups = r.states[:n+1], n }

// Meta returns all values of Node.Meta.
func (r *Recovery) Meta() map[string]string { return r.registry().list(metaPrefix) }

// SetMeta replaces all values of Node.Meta.
func (r *Recovery) SetMeta(values map[string]string) {
	r.forget(metaPrefix)
	maps.Copy(r.registry().values, withMetaPrefix(values))
}
