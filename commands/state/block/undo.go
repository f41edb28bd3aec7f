package block

import (
	"math"
	"slices"
	"strconv"
	"strings"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/resp"
	"coordd/store"
)

// undo describes how to revert a blocking command.
type undo struct {
	kind     string
	keys     []string // that the command changed; the source comes first
	deadline int64    // of the source, in Unix ms; 0: none
	data     []string

	// From feature version 9.
	permit string   // see undo_state.go
	leases []string // of popped members, if this group had their records
	tags   []string // of popped elements, in their order, if any has one
}

// The kinds of undo and their data. They are part of the snapshot format.
const (
	undoPop     = "pop"     // end, element...
	undoMove    = "move"    // source end, element, destination end
	undoZPop    = "zpop"    // (member, score, expiry clock, expiry time, lease)...
	undoReserve = "reserve" // ticket...
	undoRead    = "read"    // see prepareGroupRead

	permitHead = "permit" // followed by the permit, the leases, the number of tags, those, and an undo of one of those kinds

	leftEnd, rightEnd = "left", "right"

	zPopFields = 5   // per member
	zPopBytes  = 256 // that they take until they are encoded
	tagBytes   = 32  // likewise, for a tag
)

func (u *undo) encode() string {
	head := []string{u.kind, decimal(uint64(u.deadline)), strconv.Itoa(len(u.keys))}
	if u.permit != "" {
		head = slices.Concat([]string{permitHead, u.permit, strings.Join(u.leases, " "), strconv.Itoa(len(u.tags))}, u.tags, head)
	}
	return encodeRecord(slices.Concat(head, u.keys, u.data))
}

func parseUndo(text string) *undo {
	f, u := parseRecord(text), &undo{}
	if f[0] == permitHead {
		end := 4 + parseDecimal(f[3])
		u.permit, u.leases, u.tags = f[1], strings.Fields(f[2]), f[4:end]
		f = f[end:]
	}
	data := 3 + parseDecimal(f[2])
	u.kind, u.deadline = f[0], int64(parseDecimal(f[1]))
	u.keys, u.data = f[3:data], f[data:]
	return u
}

// prepareUndo notes the state that a command is about to change. Its options need not
// be valid. If it succeeds, finish takes its reply and returns the undo, or nil if
// there is nothing to revert.
func prepareUndo(tx *store.Tx, args []string, qs []Queue) (finish func(resp.Reply) *undo) {
	name := strings.ToLower(args[0])
	if name == "xreadgroup" {
		return prepareGroupRead(tx, args, qs)
	}
	hasData := func(q Queue) bool { return available(tx, q) > 0 }
	source := qs[max(0, slices.IndexFunc(qs, hasData))].Key
	u := &undo{keys: []string{source}}
	u.deadline, _ = tx.Deadline(source)
	switch name {
	case "bzpopmin", "bzpopmax":
		u.kind, u.data = undoZPop, peekMembers(tx, source, name == "bzpopmax", 1)
	case "bzmpop":
		end, count := multiPopOptions(args)
		u.kind, u.data = undoZPop, peekMembers(tx, source, end == "max", count)
	case "blpop":
		u.tags = peekTags(tx, source, leftEnd, 1)
	case "brpop", "brpoplpush":
		u.tags = peekTags(tx, source, rightEnd, 1)
	case "blmove":
		u.tags = peekTags(tx, source, strings.ToLower(args[3]), 1)
	case "blmpop":
		end, count := multiPopOptions(args)
		u.tags = peekTags(tx, source, end, count)
	}
	return func(reply resp.Reply) *undo {
		u.addElements(name, args, reply)
		if u.kind == "" {
			return nil
		}
		return u
	}
}

// addElements completes the undo of a list command.
func (u *undo) addElements(name string, args []string, reply resp.Reply) {
	switch name {
	case "blpop":
		u.kind, u.data = undoPop, []string{leftEnd, reply.Elems[1].Str}
	case "brpop":
		u.kind, u.data = undoPop, []string{rightEnd, reply.Elems[1].Str}
	case "blmpop":
		end, _ := multiPopOptions(args)
		u.kind, u.data = undoPop, []string{end}
		for _, e := range reply.Elems[1].Elems {
			u.data = append(u.data, e.Str)
		}
	case "blmove":
		u.kind, u.keys = undoMove, args[1:3]
		u.data = []string{strings.ToLower(args[3]), reply.Str, strings.ToLower(args[4])}
	case "brpoplpush":
		u.kind, u.keys, u.data = undoMove, args[1:3], []string{rightEnd, reply.Str, leftEnd}
	case "reserve":
		items := reply.Elems
		if items[0].Kind == resp.IntKind { // without COUNT
			items = []resp.Reply{reply}
		}
		u.kind = undoReserve
		for _, item := range items {
			u.data = append(u.data, decimal(uint64(item.Elems[0].Int)))
		}
	}
}

// multiPopOptions returns the lower-case end and the count of BLMPOP or BZMPOP.
func multiPopOptions(args []string) (end string, count uint64) {
	last := len(args) - 1
	if count = parseDecimal(args[last]); count > 0 {
		return strings.ToLower(args[last-2]), count
	}
	return strings.ToLower(args[last]), 1
}

// peekTags returns the tags of the elements that a pop of up to count would take, or nil if none of the list has one.
func peekTags(tx *store.Tx, key, end string, count uint64) (tags []string) {
	l, _ := tx.List(key) // nil if the key has another type
	if !l.HasTags() {
		return nil
	}
	from, n := 0, int(min(count, uint64(l.Len())))
	if end == rightEnd {
		from = l.Len() - n
	}
	l.RangeTags(from, from+n, func(tag string) bool {
		tx.Account().Allocate(tagBytes + len(tag))
		tags = append(tags, tag)
		return true
	})
	if end == rightEnd {
		slices.Reverse(tags)
	}
	return tags
}

// peekMembers returns the undo data of popping up to count members.
func peekMembers(tx *store.Tx, key string, highest bool, count uint64) (data []string) {
	z, err := tx.ZSet(key)
	if err != nil {
		return nil
	}
	for rank := range int(min(count, uint64(z.Len()))) {
		if highest {
			rank = z.Len() - 1 - rank
		}
		member, score := z.At(rank)
		tx.Account().Allocate(zPopBytes + len(member))
		expiry := z.MemberExpiry(member)
		data = append(data, member, encodeUint(math.Float64bits(score)), decimal(uint64(expiry.Clock)), decimal(uint64(expiry.At)),
			tx.Attachments().LeaseOf(store.Attachment{Kind: store.AttachedMember, DB: tx.DB(), Key: key, Name: member}))
	}
	return data
}

// noteLeases records which leases of popped members are this group's own.
func (u *undo) noteLeases(tx *store.Tx) {
	if u.kind != undoZPop {
		return
	}
	for f := range slices.Chunk(u.data, zPopFields) {
		if lease := f[4]; lease != "" && hasLease(tx, lease) {
			u.leases = append(u.leases, lease)
		}
	}
	slices.Sort(u.leases)
	u.leases = slices.Compact(u.leases)
}

func hasLease(tx *store.Tx, id string) bool { return tx.On(store.Leases).Type(id) != store.NoneType }

// dropEndedMembers forgets the popped members whose lease this group has ended.
func (u *undo) dropEndedMembers(tx *store.Tx) {
	if len(u.leases) == 0 {
		return
	}
	var kept []string
	for f := range slices.Chunk(u.data, zPopFields) {
		_, wasOwn := slices.BinarySearch(u.leases, f[4])
		if ended := wasOwn && tx.Slots().Serves(f[4]) && !hasLease(tx, f[4]); !ended {
			kept = append(kept, f...)
		}
	}
	u.data = kept
}

// convertExpiries replaces the times at which popped members expire.
func (u *undo) convertExpiries(convert func(store.Expiry) int64) {
	if u.kind != undoZPop {
		return
	}
	for f := range slices.Chunk(u.data, zPopFields) {
		if at := int64(parseDecimal(f[3])); at != 0 {
			f[3] = decimal(uint64(convert(store.Expiry{Clock: store.Clock(parseDecimal(f[2])), At: at})))
		}
	}
}

// apply reverts the command, except for the source's deadline. It returns false and
// changes nothing if later writes have made that impossible.
func (u *undo) apply(tx *store.Tx) bool {
	defer tx.Done()
	switch u.kind {
	case undoZPop:
		return restoreMembers(tx, u.keys[0], u.data)
	case undoReserve:
		return commands.Unreserve(tx, u.keys[0], u.data)
	case undoRead:
		return revertGroupRead(tx, u)
	}
	if _, err := tx.List(u.keys[0]); err != nil {
		return false
	}
	end, elements := u.data[0], u.data[1:]
	if u.kind == undoMove {
		elements = elements[:1]
		if !removeElement(tx, u.keys[1], u.data[2], elements[0]) {
			return false
		}
	}
	l, _ := tx.MakeList(u.keys[0])
	event := "rpush"
	if end == leftEnd {
		event = "lpush"
	}
	for i, value := range slices.Backward(elements) {
		element, at := store.Item{Value: value}, l.Len()
		if len(u.tags) > 0 {
			element.Tag = u.tags[i]
		}
		if end == leftEnd {
			at = 0
		}
		l.InsertItem(at, element)
	}
	core.Notify(tx, core.ListEvents, event, u.keys[0])
	return true
}

// removeElement removes the occurrence of an element that is nearest to one end.
func removeElement(tx *store.Tx, key, end, element string) (found bool) {
	l, err := tx.List(key)
	if err != nil || l == nil {
		return false
	}
	scan, at, step := l.RangeBack, l.Len(), -1
	if end == leftEnd {
		scan, at, step = l.Range, -1, 1
	}
	scan(0, l.Len(), func(v string) bool {
		at += step
		found = v == element
		return !found
	})
	if !found {
		return false
	}
	l, _ = tx.MakeList(key)
	l.Remove(at)
	core.Notify(tx, core.ListEvents, "lrem", key)
	if l.Len() == 0 {
		core.Notify(tx, core.GenericEvents, "del", key)
	}
	return true
}

// restoreMembers keeps the newer score of a member that has been added again.
func restoreMembers(tx *store.Tx, key string, data []string) bool {
	z, err := tx.MakeZSet(key)
	if err != nil {
		return false
	}
	before := z.Len()
	for f := range slices.Chunk(data, zPopFields) {
		if _, added := z.Score(f[0]); added {
			continue
		}
		z.Put(f[0], math.Float64frombits(decodeUint(f[1])))
		if at := int64(parseDecimal(f[3])); at != 0 {
			z.SetMemberExpiry(f[0], store.Expiry{Clock: store.Clock(parseDecimal(f[2])), At: at})
		}
		if f[4] != "" { // if another group has ended the lease meanwhile, the group's leader finds out
			tx.Attachments().Set(store.Attachment{Kind: store.AttachedMember, DB: tx.DB(), Key: key, Name: f[0]}, f[4])
		}
	}
	if z.Len() > before {
		core.Notify(tx, core.ZSetEvents, "zadd", key)
	}
	return true
}
