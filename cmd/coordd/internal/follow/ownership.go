package follow

import "coordd/cmd/coordd/internal/migrate"

// The import changes only what it owns: the keys and function libraries that it has written.
// These methods keep the journal in step with that.

func (f *follower) own(k key, e expiry) {
	if !f.owns(k) {
		f.journal.add(k)
	}
	f.owned[k] = e
}

func (f *follower) disown(k key) {
	if f.owns(k) {
		f.journal.remove(k)
	}
	delete(f.owned, k)
}

func (f *follower) ownLibrary(name string) {
	if !f.libraries[name] {
		f.journal.add(key{migrate.LibraryDB, name})
		f.journal.flush()
	}
	f.libraries[name] = true
}

func (f *follower) disownLibrary(name string) {
	f.journal.remove(key{migrate.LibraryDB, name})
	delete(f.libraries, name)
}

// takeOver makes the follower the owner of its part of an earlier run's journal.
func (f *follower) takeOver(earlier map[key]bool) {
	for k := range earlier {
		if k.db == migrate.LibraryDB {
			f.libraries[k.name] = true
		} else if f.covers(k) {
			f.owned[k] = expiry{}
		}
	}
}
