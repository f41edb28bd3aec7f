package changes

import (
	"context"
	"maps"
	"math/bits"
	"slices"
	"time"

	"coordd/commands/core"
	changesstate "coordd/commands/state/changes"
	"coordd/internal/wait"
)

// A reply has all events of a transaction across groups, or none. Its parts finish in a different order in each
// group, so there may be no positions that lie between transactions in all groups. A reader therefore takes a
// transaction when it meets its first part, and takes the others ahead of their groups' positions. The cursor
// lists those until it has passed them.
//
// A part must follow the records up to its Tag.After. If it does not yet, the reader goes on in that group. The
// record that was written first can always be taken. Only a part that has changed keys which it did not hold can
// make transactions wait for each other, and those then go into one reply.

// maxAskedSteps bounds one question about transactions, since the reply may fill up before the end of a page.
const maxAskedSteps = 256

// merger takes the pages of one round into the reply.
type merger struct {
	*reader
	confirmed *core.GroupSet
	pages     map[int][]changesstate.Step // by group: the steps that have not been taken
	// parts has the answers of the other groups for each transaction.
	parts map[string]map[int]changesstate.Step
	// owed has the parts of the transactions in the reply that are not in it yet.
	owed       map[place]changesstate.Step
	owedEvents int
}

// place identifies a part by its last revision.
type place struct {
	group    int
	revision uint64
}

func (r *reader) newMerger(confirmed *core.GroupSet) *merger {
	return &merger{
		reader: r, confirmed: confirmed, pages: map[int][]changesstate.Step{},
		parts: map[string]map[int]changesstate.Step{}, owed: map[place]changesstate.Step{},
	}
}

// takePage takes as much of a group's page as it can, and reports whether that was all.
func (m *merger) takePage(ctx context.Context, group int, p changesstate.Page) (all bool, err error) {
	m.pages[group] = p.AllSteps()
	for len(m.pages[group]) > 0 {
		if took, err := m.takeNext(ctx, group, false); !took {
			return false, err
		}
	}
	return true, nil
}

// takeNext takes the next step of a group, or of one that it waits for. With force the reply may exceed its limits.
func (m *merger) takeNext(ctx context.Context, group int, force bool) (took bool, err error) {
	for visited := core.GroupSet(0); ; {
		step := m.pages[group][0]
		at := place{group, step.Revision}
		if _, owed := m.owed[at]; step.Transaction == "" || owed || m.cursor.isAhead(at) {
			if !force && !owed && !m.cursor.isAhead(at) && !m.fitsPlain(group) {
				return false, nil
			}
			m.take(group)
			return true, nil
		}
		others, err := m.otherParts(ctx, group)
		if err != nil {
			return false, err
		}
		visited |= 1 << group
		behind, waits := m.firstBehind(others)
		if !waits || visited.Has(behind) {
			if !force && !m.fits(step.Found.Count+countOf(others)) {
				return false, nil
			}
			return m.takeTransaction(ctx, group, others)
		}
		if loaded, err := m.load(ctx, behind); !loaded {
			return false, err
		}
		group = behind
	}
}

// fits reports whether the reply has room for more events. An empty one takes any number.
func (m *merger) fits(events int) bool {
	count := m.found.Count + m.owedEvents
	return events == 0 || count == 0 || count+events <= m.count && m.found.Bytes < replyBytes
}

// fitsPlain is fits for the next step of a group. The end of a page of the initial state always does, or else the other
// parts of its transactions could push it out of every reply.
func (m *merger) fitsPlain(group int) bool {
	steps := m.pages[group]
	return m.fits(steps[0].Found.Count) || m.cursor.Syncing && len(steps) == 1
}

func countOf(steps map[int]changesstate.Step) (events int) {
	for _, s := range steps {
		events += s.Found.Count
	}
	return events
}

// take moves the cursor past the next step of a group.
func (m *merger) take(group int) {
	step := m.pages[group][0]
	m.pages[group] = m.pages[group][1:]
	at := place{group, step.Revision}
	if step.Transaction == "" || !m.cursor.isAhead(at) {
		m.add(step.Found)
	}
	m.owedEvents -= m.owed[at].Found.Count
	delete(m.owed, at)
	m.cursor.advance(group, step.Position)
}

// firstBehind returns a group in which the cursor has not reached what must precede its part.
func (m *merger) firstBehind(parts map[int]changesstate.Step) (group int, found bool) {
	for _, group := range slices.Sorted(maps.Keys(parts)) {
		if m.cursor.At(group).Revision < parts[group].After {
			return group, true
		}
	}
	return 0, false
}

// takeTransaction takes the next step of a group, and all that must precede its other parts. If it cannot, it takes nothing.
func (m *merger) takeTransaction(ctx context.Context, group int, others map[int]changesstate.Step) (took bool, err error) {
	undo := func() {}
	if _, waits := m.firstBehind(others); waits {
		found, cursor, owed, owedEvents := m.found, m.cursor.clone(), maps.Clone(m.owed), m.owedEvents
		undo = func() {
			m.found, m.cursor, m.owed, m.owedEvents = found, cursor, owed, owedEvents
			clear(m.pages)
		}
	}
	for other, part := range others {
		if part.Revision > m.cursor.At(other).Revision {
			m.owed[place{other, part.Revision}] = part
			m.owedEvents += part.Found.Count
		}
	}
	m.take(group)
	for {
		behind, waits := m.firstBehind(others)
		if !waits {
			return true, nil
		}
		if took, err = m.load(ctx, behind); took {
			took, err = m.takeNext(ctx, behind, true)
		}
		if !took {
			undo()
			return false, err
		}
	}
}

// load makes sure that a group has a next step, and reports false if the cursor cannot advance there now.
func (m *merger) load(ctx context.Context, group int) (ok bool, err error) {
	if len(m.pages[group]) > 0 {
		return true, nil
	}
	*m.confirmed &^= 1 << group // its part may have come from a newer replica
	p, err := m.fetch(ctx, group, m.query(true), m.confirmed)
	switch {
	case err != nil:
		return false, err
	case p.Status == changesstate.Unwatched || p.Status == changesstate.Compacted:
		return false, refusal{errCompacted}
	case p.Position == m.cursor.At(group):
		return false, nil
	}
	m.pages[group] = p.AllSteps()
	return true, nil
}

// otherParts returns the parts in other groups of the transaction that is a group's next step. It waits until they have run.
func (m *merger) otherParts(ctx context.Context, group int) (map[int]changesstate.Step, error) {
	next := m.pages[group][0].Tag
	for other, at := range m.cursor.Groups {
		if at.Revision == unknownRevision && next.Groups.Has(other) {
			return nil, errMissedGroup
		}
	}
	for pause := time.Duration(0); len(m.unanswered(group, next)) > 0; pause = nextPause(pause) {
		if !wait.Sleep(ctx, pause) {
			return nil, refusal{errUnfinished}
		}
		if err := m.askForParts(ctx, group); err != nil {
			return nil, err
		}
	}
	others := maps.Clone(m.parts[next.Transaction])
	delete(others, group)
	return others, nil
}

// nextPause returns the time until the next question about a transaction in progress.
func nextPause(last time.Duration) time.Duration {
	return min(2*last+time.Millisecond, downCheckInterval)
}

// unanswered returns the other groups whose part of a transaction is not known.
func (m *merger) unanswered(own int, t changesstate.Tag) (groups []int) {
	answers := m.parts[t.Transaction]
	for rest := t.Groups &^ (1 << own); rest != 0; rest &= rest - 1 {
		group := bits.TrailingZeros64(uint64(rest))
		if _, known := answers[group]; !known && m.cursor.At(group).Revision != unknownRevision {
			groups = append(groups, group)
		}
	}
	return groups
}

// askForParts asks the other groups about the next transactions of a group's page.
func (m *merger) askForParts(ctx context.Context, own int) error {
	ids := map[int][]string{}
	for _, step := range m.pages[own][:min(len(m.pages[own]), maxAskedSteps)] {
		at := place{own, step.Revision}
		if _, owed := m.owed[at]; step.Transaction == "" || owed || m.cursor.isAhead(at) {
			continue
		}
		for _, group := range m.unanswered(own, step.Tag) {
			ids[group] = append(ids[group], step.Transaction)
		}
	}
	groups := slices.Collect(maps.Keys(ids))
	answers := make([][]changesstate.Step, len(groups))
	err := atOnce(len(groups), func(i int) (err error) {
		answers[i], err = m.readParts(ctx, groups[i], m.cursor.At(groups[i]).Revision, ids[groups[i]])
		return err
	})
	for i, group := range groups {
		for j, part := range answers[i] {
			id := ids[group][j]
			if m.parts[id] == nil {
				m.parts[id] = map[int]changesstate.Step{}
			}
			m.parts[id][group] = part
		}
	}
	return err
}

// readParts returns a group's parts of the first of some transactions; see changesstate.ParseParts.
func (r *reader) readParts(ctx context.Context, group int, from uint64, ids []string) ([]changesstate.Step, error) {
	if m := r.cluster.Map(); group >= m.Groups {
		return nil, r.cluster.AwaitMap(ctx, m)
	}
	replies, err := r.cluster.Group(group).View(ctx, [][]byte{core.EncodeCommand(nil, 0, changesstate.PartsQuery(r.name, from, ids))})
	switch {
	case err != nil:
		return nil, err
	case replies[0].IsError():
		return nil, refusal{replies[0]}
	}
	parts, compacted := changesstate.ParseParts(replies[0])
	if compacted {
		return nil, refusal{errCompacted}
	}
	return parts, nil
}

// finish adds the parts that the round has not reached.
func (m *merger) finish() {
	for _, at := range slices.SortedFunc(maps.Keys(m.owed), comparePlaces) {
		part := m.owed[at]
		m.add(part.Shown(m.cursor.At(at.group)))
		m.cursor.ahead = append(m.cursor.ahead, at)
	}
}
