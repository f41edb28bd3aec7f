package offline

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"coordd/raftfsm/internal/cluster"
	"coordd/raftfsm/internal/fsm"
	"coordd/raftfsm/internal/registry"
	"coordd/raftfsm/internal/storage"
)

var errHostedElsewhere = errors.New("its replicas were on other nodes")

func (r *Recovery) sources() []*inspection {
	return append([]*inspection{r.inspection}, r.others...)
}

func (r *Recovery) openOthers(dirs []string) error {
	id := r.dataDir.Node.Cluster
	for _, dir := range dirs {
		if slices.ContainsFunc(r.sources(), func(x *inspection) bool { return sameDir(x.dataDir.Path, dir) }) {
			continue
		}
		x, err := inspect(dir)
		if err != nil {
			return err
		}
		r.others = append(r.others, x)
		node, err := storage.ReadNodeFile(dir)
		if err != nil {
			return fmt.Errorf("cannot tell which cluster %s belongs to: %w", dir, err)
		}
		if id = cmp.Or(id, node.Cluster); node.Cluster != id {
			return fmt.Errorf("%s belongs to cluster %s, not %s", dir, node.Cluster, id)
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
	r.states = []*replayed{cmp.Or(r.newestReplica(cluster.MetaGroup), &replayed{fsm: fsm.NewOffline(cluster.MetaGroup, registry.New())})}
	placed := r.registry().Placement()
	if placed.Groups > 0 && r.dataDir.Node.ID == "" {
		r.groups = placed.Groups - len(placed.Founders)
	}
	if r.groups == 0 {
		return fmt.Errorf("%s has no key groups: there is nothing to recover", r.dataDir.Path)
	}
	groups := max(r.groups, placed.Groups)
	for _, x := range r.sources() {
		groups = max(groups, x.dataDir.Node.AllGroups())
	}
	for id := range uint32(groups) {
		r.states = append(r.states, r.newestReplica(id+1))
	}
	for _, x := range r.others {
		for _, f := range x.findings {
			f.Path = filepath.Join(x.dataDir.Path, f.Path)
			r.findings = append(r.findings, f)
		}
	}
	return nil
}

// newestReplica returns the state with the most up-to-date log, as Raft defines it, or nil.
func (r *Recovery) newestReplica(id uint32) (newest *replayed) {
	var from *inspection
	r.missing[id] = errHostedElsewhere
	for _, x := range r.sources() {
		if node := x.dataDir.Node; node.ID != "" && !node.Hosts(id) {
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
	node, path := from.dataDir.Node, from.dataDir.GroupPath(id)
	votes := cluster.HasVoter(cluster.Servers(newest.configuration.Servers), node.ID)
	newest.standby = node.PlacedGroups > 0 && (!votes || newest.index < node.Replicas[id].Floor)
	if len(r.others) > 0 {
		from.good(path, "the newest replica of group %d", id)
	}
	r.term = max(r.term, newest.term)
	return newest
}

func (r *Recovery) registry() *registry.Registry {
	return r.states[cluster.MetaGroup].fsm.Machine.(*registry.Registry)
}

// complete returns why a data group is missing, or nil.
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
func (r *Recovery) Machine(id uint32) (fsm.Machine, error) {
	if r.states[id] == nil {
		return nil, fmt.Errorf("group %d: %w", id, r.missing[id])
	}
	return r.states[id].fsm.Machine, nil
}

// Partial reports whether the newest replica of a data group was being added or removed, so
// that it may lack much of the data.
func (r *Recovery) Partial(id uint32) bool { return r.states[id] != nil && r.states[id].standby }

// Replace gives a missing group a machine at the log position and time of another group.
func (r *Recovery) Replace(id, like uint32, m fsm.Machine) {
	model, f := r.states[like], fsm.NewOffline(id, m)
	f.Seed(model.index, model.fsm.FeatureVersion(), model.fsm.LogTime(), model.fsm.WallOffset())
	r.states[id] = &replayed{fsm: f, index: model.index, term: model.term}
}

// KeepGroups drops all but the first n data groups.
func (r *Recovery) KeepGroups(n int) { r.states, r.node.Groups = r.states[:n+1], n }

// Meta returns all values of Node.Meta.
func (r *Recovery) Meta() map[string]string { return r.registry().List(registry.MetaPrefix) }

// SetMeta replaces all values of Node.Meta.
func (r *Recovery) SetMeta(values map[string]string) { r.registry().Reset(values) }
