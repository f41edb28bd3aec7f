package once

import (
	"coordd/commands/internal/handler"
	"coordd/store"
)

// userOf returns the ACL user in a session's key.
func userOf(key string) string {
	size, rest := handler.MustCutUvarint(key[len(sessionPrefix):])
	return rest[:size]
}

// userCharge is what a session counts in usersKey.
func (s *session) userCharge(key string) int64 {
	if !s.byUser {
		return 0
	}
	return s.charge(key)
}

func addUserBytes(db *store.Tx, key string, bytes int64) {
	if bytes == 0 {
		return
	}
	users, _ := db.MakeZSet(usersKey)
	held, _ := users.Score(userOf(key))
	if held += float64(bytes); held > 0 {
		users.Put(userOf(key), held)
	} else {
		users.Remove(userOf(key))
	}
}

// belowUserShare reports whether a session's user holds less than an equal share of the limit.
func belowUserShare(db *store.Tx, key string, limit int64) bool {
	users, _ := db.ZSet(usersKey)
	if users.Len() == 0 { // as below feature version 4
		return false
	}
	held, _ := users.Score(userOf(key))
	return int64(held) < limit/int64(users.Len())
}
