package offline

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"coordd/commands"
	movestate "coordd/commands/state/move"
	"coordd/internal/features"
	"coordd/raftfsm"
	"coordd/resp"
	"coordd/ring"
	"coordd/server/internal/shards"
	"coordd/store"
)

// groupClaim is the claim of a recovered group to some slots.
type groupClaim struct {
	movestate.Claim
	group int
}

// recoverSlots gives each slot to the group with its newest data, and ends any move. The
// replicas may be from different moments, so their states decide, not the registry.
func (r *recovery) recoverSlots() (ring.Ring, error) {
	_, registered, err := shards.DecodeMap(r.Meta()[shards.MapName], r.InitialGroups())
	if err != nil {
		return registered, err
	}
	if registered.Groups() > r.Groups() {
		return registered, fmt.Errorf("the cluster has %d groups, but only %d were found", registered.Groups(), r.Groups())
	}
	claims, unrestricted := r.claims()
	owners, held := registered, ring.SlotSet{}
	for _, c := range claims {
		owners, held = owners.Assign(c.Slots, c.group), held.Union(c.Slots)
	}
	if err := r.checkComplete(registered, held); err != nil {
		return owners, err
	}
	if len(unrestricted) < max(len(claims), r.InitialGroups()) {
		err = r.assign(owners, claims, unrestricted)
	}
	r.KeepGroups(owners.Groups())
	return owners, err
}

// claims returns all claims, the newest last, and those of groups that never took part in a move.
func (r *recovery) claims() (all, unrestricted []groupClaim) {
	initial := ring.New(r.InitialGroups())
	for id := shards.First; id <= r.Groups(); id++ {
		e := r.engine(id)
		if e == nil {
			continue
		}
		var own []movestate.Claim
		e.Inspect(0, func(tx *store.Tx) { own = movestate.Claims(tx) })
		for _, c := range own {
			all = append(all, groupClaim{c, id})
		}
		if own == nil && id <= initial.Groups() {
			unrestricted = append(unrestricted, groupClaim{movestate.Claim{Slots: initial.SlotsOf(id)}, id})
		}
	}
	all = slices.Concat(unrestricted, all)
	slices.SortStableFunc(all, func(a, b groupClaim) int { return cmp.Compare(a.Rank, b.Rank) })
	return all, unrestricted
}

// checkComplete fails if data is missing, unless that is allowed.
func (r *recovery) checkComplete(registered ring.Ring, held ring.SlotSet) error {
	var lost []string
	for id := shards.First; id <= registered.Groups(); id++ {
		slots := registered.SlotsOf(id)
		missing := slots.Minus(held).Len()
		switch _, err := r.Machine(uint32(id)); {
		case err != nil && slots.Len() > 0:
			lost = append(lost, fmt.Sprintf("%v (%d slots)", err, slots.Len()))
		case r.Partial(uint32(id)) && slots.Len() > 0:
			lost = append(lost, fmt.Sprintf("group %d: its newest replica here was being added or removed, and may lack many writes", id))
		case missing > 0:
			lost = append(lost, fmt.Sprintf("group %d: no replica here holds %d of its slots, which were moved recently", id, missing))
		}
	}
	if len(lost) > 0 && (!r.AllowMissing || held.Len() == 0) {
		return fmt.Errorf("data is missing, and nothing was changed:\n  %s\nadd the directories of other nodes with --with, or restore a backup; "+
			"--allow-missing continues with the keys that are here", strings.Join(lost, "\n  "))
	}
	for _, text := range lost {
		r.findings = append(r.findings, raftfsm.Finding{Path: "lost data", Text: text, Bad: true})
	}
	return nil
}

// assign makes every group serve exactly its slots in owners.
func (r *recovery) assign(owners ring.Ring, claims, unrestricted []groupClaim) error {
	for _, c := range unrestricted {
		if err := resetSlots(r.engine(c.group), c.Slots); err != nil {
			return fmt.Errorf("group %d: %w", c.group, err)
		}
	}
	for id := shards.First; id <= owners.Groups(); id++ {
		var err error
		if !slices.ContainsFunc(claims, func(c groupClaim) bool { return c.group == id }) {
			err = r.replace(id, claims[len(claims)-1].group)
		}
		if err == nil {
			err = resetSlots(r.engine(id), owners.SlotsOf(id))
		}
		if err != nil {
			return fmt.Errorf("group %d: %w", id, err)
		}
	}
	return nil
}

// replace creates a group without keys, with the functions and scripts of another.
func (r *recovery) replace(id, like int) error {
	m := newMachine(uint32(id), r.InitialGroups())
	r.Replace(uint32(id), uint32(like), m)
	view := r.engine(like).Freeze()
	snapshot, w := io.Pipe()
	defer snapshot.Close()
	go func() { // ends when snapshot is closed, at the latest
		_, err := view.WriteTo(w)
		w.CloseWithError(err)
	}()
	if err := m.Restore(snapshot); err != nil {
		return err
	}
	return resetSlots(r.engine(id), ring.SlotSet{})
}

func resetSlots(e *commands.Engine, slots ring.SlotSet) error {
	at := positionOf(e)
	if at.FeatureVersion < features.V2 {
		return errors.New("it is at feature version 1, which cannot do without a group; restore a backup")
	}
	reply, _, err := resp.Parse(e.Apply(at.Index, at.LogTime, [][]byte{movestate.Reset(slots)})[0])
	if reply.IsError() {
		return errors.New(reply.Str)
	}
	return err
}
