package lock

import (
	"encoding/binary"
	"strings"

	"coordd/commands/core"
	"coordd/commands/errs"
	"coordd/commands/internal/handler"
	"coordd/resp"
	"coordd/store"
)

// Each lock has a wait queue of owners in store.Waiting, separate from package
// block's queue of clients. An owner that asks again while waiting, for example
// after reconnecting, keeps one position for all its clients. When the first is
// granted the lock, the others renew it. Deadlock detection uses the first request.
//
// The layout is part of the snapshot format. <lock> is the database and the name:
//
//	l<lock>    sorted set of position, owner: the wait queue
//	b<lock>    the same, for busy owners, which also wait for other locks
//	p<lock>    sorted set of sharing, position: the non-exclusive requests
//	v<owner>   hash of lock to position, sharing, clients: the owner's requests
//	n          sorted set of the locks that have waiters
const (
	queuePrefix  = "l"
	busyPrefix   = "b"
	sharedPrefix = "p"
	waitsPrefix  = "v"
	awaitedKey   = "n"
)

// lockID names a lock among those of all databases.
type lockID struct {
	db   int
	name string
}

func (l lockID) text() string { return string(rune(l.db)) + l.name }

func parseLockID(text string) lockID { return lockID{int(text[0]), text[1:]} }

// waitEntry is one owner's pending request for one lock.
type waitEntry struct {
	lock     lockID
	position string // prefix of the positions of its clients
	with     sharing
	clients  uint64
}

func (w waitEntry) encode() string {
	b := binary.AppendUvarint([]byte(w.position), uint64(w.with))
	return string(binary.AppendUvarint(b, w.clients))
}

func parseWaitEntry(lock, text string) waitEntry {
	w := waitEntry{lock: parseLockID(lock)}
	w.position, text = cutPosition(text)
	with, text := handler.MustCutUvarint(text)
	w.with = sharing(with)
	w.clients, _ = handler.MustCutUvarint(text)
	return w
}

// sharing encodes a request's mode: 0 is exclusive, 1 is SHARED, n+1 is PERMITS n.
type sharing uint64

func (r lockRequest) sharing() sharing {
	switch r.mode {
	case store.Shared:
		return 1
	case store.Permits:
		return sharing(r.permits) + 1
	}
	return 0
}

func (s sharing) mode() store.LockMode {
	return store.LockMode(min(s, sharing(store.Permits)))
}

// fits reports whether the request is compatible with n holders in the given mode.
func (s sharing) fits(mode store.LockMode, n int) bool {
	switch {
	case n == 0:
		return true
	case mode == store.Permits:
		return s > sharing(n)+1
	}
	return mode == store.Shared && s.mode() == mode
}

func parseSharing(text string) sharing { return sharing(binary.BigEndian.Uint64([]byte(text[:8]))) }

func (s sharing) text() string { return string(binary.BigEndian.AppendUint64(nil, uint64(s))) }

// A position is a sequence number of positionBytes from package block. The position
// of a holder that upgrades is prefixed with front: it goes first, because the other
// owners wait for it anyway.
const positionBytes = 8

const front = "\x00\x00\x00\x00\x00\x00\x00\x00"

// cutPosition splits a leading position off text.
func cutPosition(text string) (position, rest string) {
	n := positionBytes
	if strings.HasPrefix(text, front) {
		n += positionBytes
	}
	return text[:n], text[n:]
}

// waitQueues gives access to the wait queues of all locks.
type waitQueues struct{ tx *store.Tx }

func waitQueuesOf(tx *store.Tx) waitQueues { return waitQueues{tx.On(store.Waiting)} }

// empty is the fast path for when no client is blocked.
func (q waitQueues) empty() bool { return q.tx.Len() == 0 }

func (q waitQueues) read(key string) *store.ZSet {
	z, err := q.tx.ZSet(key)
	must(err)
	return z
}

func (q waitQueues) open(key string) *store.ZSet {
	z, err := q.tx.MakeZSet(key)
	must(err)
	return z
}

// waits returns an owner's pending requests, or nil.
func (q waitQueues) waits(owner string) *store.Hash {
	h, err := q.tx.Hash(waitsPrefix + owner)
	must(err)
	return h
}

// must stops the node if a record has the wrong type.
func must(err error) {
	if err != nil {
		panic("commands: corrupt lock wait queue: " + err.Error())
	}
}

// at returns an owner's pending request for one lock.
func (q waitQueues) at(owner string, lock lockID) (w waitEntry, waits bool) {
	text, waits := q.waits(owner).Get(lock.text())
	if !waits {
		return waitEntry{}, false
	}
	return parseWaitEntry(lock.text(), text), true
}

// first returns the owner at the head of the queue, or "".
func (q waitQueues) first(lock lockID) string {
	queue := q.read(queuePrefix + lock.text())
	if queue.Len() == 0 {
		return ""
	}
	m, _ := queue.At(0)
	_, owner := cutPosition(m)
	return owner
}

// add inserts an owner into a wait queue.
func (q waitQueues) add(owner string, w waitEntry) {
	lock := w.lock.text()
	q.tx.TouchHidden(w.lock.name)
	q.open(queuePrefix+lock).Put(w.position+owner, 0)
	q.open(awaitedKey).Put(lock, 0)
	if w.with > 0 {
		q.open(sharedPrefix+lock).Put(w.with.text()+w.position, 0)
	}
	entries, err := q.tx.MakeHash(waitsPrefix + owner)
	must(err)
	entries.Put(lock, w.encode())
	switch entries.Len() {
	case 1:
	case 2:
		entries.Each(func(lock, text string) bool {
			q.setBusy(owner, parseWaitEntry(lock, text), true)
			return true
		})
	default:
		q.setBusy(owner, w, true)
	}
}

// remove deletes an owner from a wait queue.
func (q waitQueues) remove(owner string, w waitEntry) {
	lock := w.lock.text()
	q.tx.TouchHidden(w.lock.name)
	queue := q.open(queuePrefix + lock)
	queue.Remove(w.position + owner)
	if queue.Len() == 0 {
		q.open(awaitedKey).Remove(lock)
	}
	if w.with > 0 {
		q.open(sharedPrefix + lock).Remove(w.with.text() + w.position)
	}
	entries, err := q.tx.MakeHash(waitsPrefix + owner)
	must(err)
	entries.Remove(lock)
	if entries.Len() == 0 {
		return
	}
	q.setBusy(owner, w, false)
	if entries.Len() == 1 {
		q.setBusy(owner, parseWaitEntry(entries.At(0)), false)
	}
}

// isAwaited reports whether another owner may depend on this one, because it is
// queued or holds a lock that has waiters.
func (q waitQueues) isAwaited(owner string) (is bool) {
	if q.waits(owner).Len() > 0 {
		return true
	}
	awaited := q.read(awaitedKey)
	awaited.Range(0, awaited.Len(), func(text string, _ float64) bool {
		lock := parseLockID(text)
		held, _ := q.tx.On(lock.db).Lock(lock.name) // the key may have changed type
		_, is = held.Holder(owner)
		return !is
	})
	return is
}

func (q waitQueues) setBusy(owner string, w waitEntry, busy bool) {
	set := q.open(busyPrefix + w.lock.text())
	if busy {
		set.Put(w.position+owner, 0)
	} else {
		set.Remove(w.position + owner)
	}
}

// Enqueue adds a blocked LOCK client to the wait queue. It returns the client's
// position, derived from the given one, or an error such as a deadlock.
func Enqueue(tx *store.Tx, args []string, position string) (taken string, refusal resp.Reply) {
	r, refusal := parseLock(args, tx.Now())
	if refusal.IsError() {
		return "", refusal
	}
	q, lock := waitQueuesOf(tx), lockID{tx.DB(), r.name}
	w, waits := q.at(r.owner, lock)
	if waits {
		taken = w.position + position
		w.clients++
		entries, err := q.tx.MakeHash(waitsPrefix + r.owner)
		must(err)
		entries.Put(lock.text(), w.encode())
		return taken, resp.Reply{}
	}
	w = waitEntry{lock: lock, position: position, with: r.sharing(), clients: 1}
	held, err := tx.Lock(r.name)
	if err != nil {
		return "", errs.FromStore(err)
	}
	if _, holds := held.Holder(r.owner); holds {
		w.position = front + position
	}
	// An owner that nobody waits for cannot cause a deadlock. With fewer holders than
	// queues, the search finds that out faster than isAwaited.
	awaited := q.read(awaitedKey).Len() > held.Len() || q.isAwaited(r.owner)
	q.add(r.owner, w)
	if awaited {
		if refusal := checkDeadlock(tx, r.owner, lock); refusal.IsError() {
			q.remove(r.owner, w)
			return "", refusal
		}
	}
	core.Notify(tx, core.GenericEvents, "lockwait", r.name)
	return w.position, resp.Reply{}
}

// Dequeue removes a client that has stopped waiting. Older snapshots may contain
// clients without a queue entry.
func Dequeue(tx *store.Tx, args []string) {
	name, owner := args[1], args[2]
	q := waitQueuesOf(tx)
	w, waits := q.at(owner, lockID{tx.DB(), name})
	switch {
	case !waits:
	case w.clients == 1:
		q.remove(owner, w)
	default:
		w.clients--
		entries, err := q.tx.MakeHash(waitsPrefix + owner)
		must(err)
		entries.Put(w.lock.text(), w.encode())
	}
}
