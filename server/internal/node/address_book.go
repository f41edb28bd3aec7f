package node

import (
	"log/slog"
	"slices"
	"sync"
	"time"

	"coordd/raftfsm"
)

const (
	membersFile         = "members.json"
	addressBookInterval = 250 * time.Millisecond
)

// addressBook keeps the members' addresses across a restart. The registry is out of date until
// a leader supplies the commit index, and a node that starts cut off must still be able to send
// clients to the others.
type addressBook struct {
	file stateFile[[]raftfsm.Member]

	mu      sync.Mutex // guards members
	members []raftfsm.Member
}

// openAddressBook takes an unreadable file for an empty one: the next update replaces it.
func openAddressBook(dir string) *addressBook {
	b := &addressBook{file: newStateFile[[]raftfsm.Member](dir, membersFile)}
	if members, ok, _ := b.file.read(); ok {
		b.members = members
	}
	return b
}

// recall returns the saved members that are among servers, and those of members that were not saved.
func (b *addressBook) recall(members []raftfsm.Member, servers []string) []raftfsm.Member {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, saved := range b.members {
		if slices.Contains(servers, saved.ID) {
			members = append(slices.DeleteFunc(members, func(m raftfsm.Member) bool { return m.ID == saved.ID }), saved)
		}
	}
	return members
}

// update saves members if they have changed. Calls must not overlap.
func (b *addressBook) update(members []raftfsm.Member, log *slog.Logger) {
	b.mu.Lock()
	changed := !slices.Equal(b.members, members)
	b.members = members
	b.mu.Unlock()
	if changed {
		b.file.save(members, log)
	}
}
