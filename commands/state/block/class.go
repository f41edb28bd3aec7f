package block

import (
	"slices"
	"strconv"
	"strings"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/resp"
	"coordd/store"
)

// The classes of commands. That of any other command is the name of its core.Group. They are
// part of the snapshot format.
const (
	listClass   = "list"
	zsetClass   = "sorted-set"
	streamClass = "stream" // followed by the consumer group, quoted
	readClass   = "read"   // XREAD through a node without a replica
	lockClass   = "lock"
	ownClass    = "coordination" // commands that Redis does not have
)

func classOf(table *commands.Table, spec *core.Spec, args []string) string {
	switch spec.Name {
	case "reserve":
		return listClass // it takes what BLPOP takes
	case "lock":
		return lockClass
	case "xread":
		return readClass
	case "xreadgroup":
		group, _ := groupOption(args)
		return streamClass + " " + strconv.Quote(group)
	}
	return table.GroupOf(spec)
}

// groupOption finds the group and the consumer in the options of XREADGROUP.
func groupOption(args []string) (group, consumer string) {
	for i := 1; i+2 < len(args); i++ {
		switch strings.ToUpper(args[i]) {
		case "GROUP":
			return args[i+1], args[i+2]
		case "COUNT", "BLOCK", "CLAIM":
			i++
		case "STREAMS":
			return "", ""
		}
	}
	return "", ""
}

// Pops reports whether each waiter takes elements of a list or sorted set, so that data wakes only the first.
func (q Queue) Pops() bool { return q.Class == listClass || q.Class == zsetClass }

// group returns the consumer group of a class, if it has one.
func (q Queue) group() (group string, ok bool) {
	quoted, ok := strings.CutPrefix(q.Class, streamClass+" ")
	if ok {
		group, _ = strconv.Unquote(quoted)
	}
	return group, ok
}

// QueuesOf returns the queues in which a command waits, in the order of its keys, or nil if it never waits.
func QueuesOf(table *commands.Table, db int, args []string) []Queue {
	args = commands.DecodeRequest(args).Leased
	spec := table.Lookup(args[0])
	if spec == nil || spec.Flags&core.Blocking == 0 {
		return nil
	}
	class := classOf(table, spec, args)
	var found []Queue
	for i := range spec.Keys.In(args) {
		if q := (Queue{db, args[i], class}); !slices.Contains(found, q) {
			found = append(found, q)
		}
		if spec.Name == "blmove" || spec.Name == "brpoplpush" {
			break // the other key is where the element goes
		}
	}
	return found
}

// available returns for how many waiters of a queue there may be data. It is 1 if only an attempt can tell.
func available(root *store.Tx, q Queue) int {
	tx := root.On(q.DB)
	switch q.Class {
	case listClass:
		l, err := tx.List(q.Key)
		if err != nil {
			return 0 // as in Redis, a key of another type leaves them blocked
		}
		return l.Len()
	case zsetClass:
		z, err := tx.ZSet(q.Key)
		if err != nil {
			return 0
		}
		return z.Len()
	}
	if group, ok := q.group(); ok {
		return unread(tx, q.Key, group)
	}
	return 1
}

// unread is available for a consumer group. One consumer may take all entries. If the group is gone, all
// get an error.
func unread(tx *store.Tx, key, group string) int {
	s, err := tx.Stream(key)
	if err != nil || s.Group(group) == nil {
		return maxAsked
	}
	if s.Group(group).Last().Before(s.Top()) {
		return 1
	}
	return 0
}

// isExact reports whether available is certain.
func (q Queue) isExact() bool {
	_, grouped := q.group()
	return grouped || q.Pops()
}

// TimeoutReply returns the reply to a blocking command that has timed out.
func TimeoutReply(table *commands.Table, spec *core.Spec, args []string) resp.Reply {
	switch classOf(table, spec, args) {
	case lockClass, ownClass:
		return resp.Null
	}
	return resp.NullArray // also where the attempt answers null, as in Redis
}
