package storage

import (
	"errors"
	"os"
	"sync"
	"testing"

	"go.etcd.io/bbolt"
)

func openTestStable(t *testing.T, dir string) *StableDB {
	t.Helper()
	db, err := OpenStable(dir, false)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { closeStable(t, db) })
	return db
}

func closeStable(t *testing.T, db *StableDB) {
	t.Helper()
	if err := db.Close(); err != nil {
		t.Error(err)
	}
}

func castVote(t *testing.T, db *StableDB, group uint32, term uint64) {
	if err := db.Group(group, func(error) {}).writeVote(term, term, []byte("a:1")); err != nil {
		t.Error(err)
	}
}

func requireVotes(t *testing.T, db *StableDB, groups uint32, want uint64) {
	t.Helper()
	for group := range groups {
		s := db.Group(group, nil)
		term, err := s.Verify(want)
		voted, _ := s.GetUint64(keyVoteTerm)
		if err != nil || term != want || voted != want {
			t.Fatalf("group %d has term %d and a vote in term %d, want %d: %v", group, term, voted, want, err)
		}
	}
}

// releasesFindVote reads a closed store as releases up to 0.5.0 do.
func releasesFindVote(t *testing.T, dir string) bool {
	t.Helper()
	bolt, err := openBolt(StablePath(dir), bbolt.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer bolt.Close()
	_, err = bolt.Get([]byte("group-1/LastVoteTerm"))
	return err == nil
}

func TestVotesSurviveTheUpgrade(t *testing.T) {
	const groups, lastTerm = 65, 9
	dir := t.TempDir()
	db := openTestStable(t, dir)
	for group := range uint32(groups) {
		castVote(t, db, group, 1)
	}
	closeStable(t, db)
	if !releasesFindVote(t, dir) {
		t.Error("a rollback before the upgrade would lose votes")
	}
	db = openTestStable(t, dir)
	db.Upgrade(nil, func(err error) { t.Error(err) })
	requireVotes(t, db, groups, 1)
	closeStable(t, db)
	if releasesFindVote(t, dir) {
		t.Error("an old release would read a vote that is no longer updated")
	}

	for _, dir := range []string{dir, t.TempDir()} { // upgraded before, and during the elections
		db := openTestStable(t, dir)
		var elections sync.WaitGroup
		for group := range uint32(groups) {
			elections.Go(func() {
				for term := uint64(2); term <= lastTerm; term++ {
					castVote(t, db, group, term)
					if term == lastTerm/2 {
						db.Upgrade(nil, func(err error) { t.Error(err) })
					}
				}
			})
		}
		elections.Wait()
		closeStable(t, db)
		requireVotes(t, openTestStable(t, dir), groups, lastTerm)
	}
}

// The node stays up for a backup, and goes on voting in the file that it has open.
func TestUpgradeSparesALostFile(t *testing.T) {
	for _, replaced := range []bool{false, true} {
		dir := t.TempDir()
		db := openTestStable(t, dir)
		if err := os.Remove(db.path); err != nil {
			t.Fatal(err)
		}
		if replaced {
			other := openTestStable(t, t.TempDir())
			closeStable(t, other)
			if err := os.Rename(other.path, db.path); err != nil {
				t.Fatal(err)
			}
		}
		db.Upgrade(nil, func(err error) { t.Error(err) })
		castVote(t, db, 0, 3)
		requireVotes(t, db, 1, 3)
		if Exists(db.path) != replaced {
			t.Error("the next start would find a file without the votes")
		}
	}
}

func TestTruncatedVoteRecordIsDamage(t *testing.T) {
	db := openTestStable(t, t.TempDir())
	db.Upgrade(nil, func(err error) { t.Error(err) })
	castVote(t, db, 1, 3)
	bolt := db.file.store.(*recordStore).bolt
	record, _ := bolt.Get(recordKey)
	if err := bolt.Set(recordKey, record[:len(record)-1]); err != nil {
		t.Fatal(err)
	}
	_, err := db.Group(1, nil).Verify(3)
	if _, damaged := errors.AsType[*DamageError](err); !damaged {
		t.Errorf("got %v, want damage", err)
	}
}
