package block

import (
	"strings"

	"coordd/store"
)

// Queue identifies the wait queue of one class of commands at one key.
type Queue struct {
	DB    int
	Key   string
	Class string
}

// set returns the key of the sorted set that has all queues of q.Key.
func (q Queue) set() string { return queuePrefix + string(rune(q.DB)) + q.Key }

// head returns the prefix of q's members in that set.
func (q Queue) head() string { return q.Class + "\x00" }

// name identifies q in other keys and records.
func (q Queue) name() string { return string(rune(q.DB)) + q.Class + "\x00" + q.Key }

func parseQueue(name string) Queue {
	class, key, _ := strings.Cut(name[1:], "\x00")
	return Queue{DB: int(name[0]), Key: key, Class: class}
}

// queues accesses the wait queues in store.Waiting.
type queues struct{ tx *store.Tx }

// first returns the place at the head, or "" if the queue is empty.
func (qs queues) first(q Queue) string {
	z := readSet(qs.tx, q.set())
	at := z.SeekLex(q.head(), false)
	if at == z.Len() {
		return ""
	}
	m, _ := z.At(at)
	place, ours := strings.CutPrefix(m, q.head())
	if !ours {
		return ""
	}
	return place
}

func (qs queues) push(q Queue, place string) { openSet(qs.tx, q.set()).Put(q.head()+place, 0) }

// remove deletes a place, and the mark of a queue that is then empty.
func (qs queues) remove(q Queue, place string) {
	z := openSet(qs.tx, q.set())
	z.Remove(q.head() + place)
	if at := z.SeekLex(q.head(), false); at < z.Len() {
		if m, _ := z.At(at); strings.HasPrefix(m, q.head()) {
			return
		}
	}
	qs.tx.Delete(markPrefix + q.name())
}

// at returns the queues of a key, sorted by class.
func (qs queues) at(db int, key string) []Queue {
	z := readSet(qs.tx, Queue{DB: db, Key: key}.set())
	var found []Queue
	for at := 0; at < z.Len(); {
		m, _ := z.At(at)
		class, _, _ := strings.Cut(m, "\x00")
		found = append(found, Queue{db, key, class})
		at = z.SeekLex(class+"\x01", false)
	}
	return found
}

// awaitedKeys returns the keys of a database that have waiters. It scans all of store.Waiting.
func (qs queues) awaitedKeys(db int) []string {
	prefix := Queue{DB: db}.set()
	var keys []string
	qs.tx.Each(func(name string, _ store.Type) bool {
		if key, ours := strings.CutPrefix(name, prefix); ours {
			keys = append(keys, key)
		}
		return true
	})
	return keys
}

// mark is the state of a queue while its key has data; see serve_v1.go.
type mark struct {
	since uint64 // the entry since which the key has had data
	asked string // the last place that was asked since then, or ""
}

func (qs queues) mark(q Queue) mark {
	text, ok, _ := qs.tx.Get(markPrefix + q.name())
	if !ok {
		return mark{}
	}
	return mark{since: decodeUint(text), asked: text[8:]}
}

func (qs queues) setMark(q Queue, m mark) {
	qs.tx.Set(markPrefix+q.name(), encodeUint(m.since)+m.asked)
}

func (qs queues) clearMark(q Queue) { qs.tx.Delete(markPrefix + q.name()) }

// countAsked counts the waiters that were asked under a mark.
func (qs queues) countAsked(q Queue, m mark) int {
	if m.asked == "" {
		return 0
	}
	z := readSet(qs.tx, q.set())
	return z.SeekLex(q.head()+m.asked, true) - z.SeekLex(q.head(), false)
}

// eachAfter calls f on those of the first n places that follow asked, which may be "".
func (qs queues) eachAfter(q Queue, asked string, n int, f func(place string)) {
	z := readSet(qs.tx, q.set())
	from := z.SeekLex(q.head(), false)
	behind := from
	if asked != "" {
		behind = z.SeekLex(q.head()+asked, true)
	}
	z.Range(behind, min(from+n, z.Len()), func(m string, _ float64) bool {
		place, ours := strings.CutPrefix(m, q.head())
		if ours {
			f(place)
		}
		return ours
	})
}

// follow makes one queue be served again the next time that another is.
func (qs queues) follow(after, again Queue) {
	openSet(qs.tx, followersPrefix+after.name()).Put(again.name(), 0)
}

// takeFollowers removes and returns what follow has recorded.
func (qs queues) takeFollowers(after Queue) []Queue {
	key := followersPrefix + after.name()
	var found []Queue
	readSet(qs.tx, key).Range(0, readSet(qs.tx, key).Len(), func(name string, _ float64) bool {
		found = append(found, parseQueue(name))
		return true
	})
	if found != nil {
		qs.tx.Delete(key)
	}
	return found
}
