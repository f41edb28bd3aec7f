package differ

import (
	"math"
	"slices"
	"strconv"
	"strings"
)

// allowance recognizes one of commands.Differences.
type allowance struct {
	difference string // its name
	fits       func(h history, args []string, redis, coordd Node) bool
}

// allowances are those of the differences that sequences run into.
func allowances() []allowance {
	return []allowance{
		{"encoding-of-the-value", encodingOfValue},
		{"references", notShared},
		{"sorting-keeps", sortingKeeps},
		{"sorting-to-the-end", sortingToTheEnd},
		{"stale-errno", staleErrno},
		{"searching-reads", searchingReads},
		{"count-not-kept", countNotKept},
		{"nothing-half-added", halfAdded},
		{"last-digit-of-distance", lastDigit},
		{"unsaid-changes", unsaidChanges},
		{"unchanging-writes", unchangingWrites},
		{"second-store", secondStore},
		{"index-of-32-bits", shortIndex},
		{"no-negative-zero", noNegativeZero},
		{"keyspace-in-script", keyspaceInScript},
		{"keyspace-with-copies", keyspaceWithCopies},
	}
}

// changed are what Redis 7.0 may answer otherwise: there are no differences to 7.4 in them.
var changed = []func(h history, args []string, redis, coordd Node) bool{
	sameDoubles,    // it printed 17 digits of a score
	newEncoding,    // short lists were quicklists, short sets hashtables
	lowestRank,     // LPOS took the lowest RANK for its positive
	endlessTimeout, // a timeout beyond 64 bits overflowed
	unbalanced,     // XREADGROUP called itself XREAD in an error
	consumerMade,   // XCLAIM made a consumer only for something to claim
	exhausted,      // XADD ms-* behind the highest sequence number told of elements that are too large
	idBelowDeleted, // XSETID took an id below the greatest one deleted
	countedAnew,    // the lag of a group took no notice of what was trimmed
}

// history is what is known of the commands before.
type history struct {
	old       bool // the Redis is older than 7.4
	sharded   bool // coordd has several groups
	sorted    bool // something was sorted
	foreseen  bool // more members were given at once than a listpack takes, maybe some of them twice
	measured  bool // distances were stored
	counted   bool // there was a PFCOUNT
	halfAdded bool // PFADD has found that a value is damaged
	unsaid    bool // something may have been changed that Redis does not tell WATCH
	unchanged bool // something may have been left as it was that Redis tells WATCH of
	claimed   bool // there was an XCLAIM or XAUTOCLAIM for a consumer that nobody had made
}

// allowed tells whether a difference is one of those that are meant.
func allowed(h history, args []string, redis, coordd Node) bool {
	for _, a := range allowances() {
		if a.fits(h, args, redis, coordd) {
			return true
		}
	}
	for _, fits := range changed {
		if h.old && fits(h, args, redis, coordd) {
			return true
		}
	}
	inner := forwards(args)
	return inner != nil && allowed(h, inner, redis, coordd)
}

// usesKeyspace reports whether a word names a command on the whole keyspace that cannot run on copies.
func usesKeyspace(word string) bool {
	return slices.Contains([]string{"flushall", "flushdb", "randomkey", "swapdb"}, strings.ToLower(word))
}

func keyspaceInScript(h history, args []string, _, coordd Node) bool {
	return h.sharded && strings.HasPrefix(name(args), "eval") && slices.ContainsFunc(args, usesKeyspace) &&
		strings.HasPrefix(coordd.Text, "ERR This command concerns all groups")
}

func keyspaceWithCopies(h history, args []string, _, coordd Node) bool {
	return h.sharded && name(args) == "exec" && strings.HasPrefix(coordd.Text, "CROSSSLOT") && strings.Contains(coordd.Text, "cannot share a transaction")
}

// sameDoubles lets numbers be written in two ways.
func sameDoubles(h history, args []string, redis, coordd Node) bool {
	if redis.Kind != coordd.Kind || len(redis.Elems) != len(coordd.Elems) || redis.Null != coordd.Null {
		return false
	}
	if redis.Text != coordd.Text {
		a, err1 := strconv.ParseFloat(redis.Text, 64)
		b, err2 := strconv.ParseFloat(coordd.Text, 64)
		if err1 != nil || err2 != nil || a != b || !replyWithScores(args) {
			return false
		}
	}
	for i := range redis.Elems {
		if !sameDoubles(h, args, redis.Elems[i], coordd.Elems[i]) {
			return false
		}
	}
	return true
}

// replyWithScores tells whether a command is about a sorted set, or may be.
func replyWithScores(args []string) bool {
	n := name(args)
	return n[0] == 'z' || strings.HasPrefix(n, "bz") || strings.HasPrefix(n, "eval")
}

func newEncoding(_ history, args []string, redis, coordd Node) bool {
	return name(args) == "object encoding" && coordd.Text == "listpack" && (redis.Text == "quicklist" || redis.Text == "hashtable")
}

func encodingOfValue(h history, args []string, redis, coordd Node) bool {
	if name(args) != "object encoding" {
		return false
	}
	text := (redis.Text == "raw" || redis.Text == "embstr") && (coordd.Text == "embstr" || coordd.Text == "int")
	return text || h.foreseen && (coordd.Text == "listpack" || coordd.Text == "intset") && (redis.Text == "skiplist" || redis.Text == "hashtable")
}

func lowestRank(_ history, args []string, _, coordd Node) bool {
	return name(args) == "lpos" && slices.Contains(args, "-9223372036854775808") && strings.HasPrefix(coordd.Text, "ERR value is out of range, value must between")
}

func notShared(_ history, args []string, redis, coordd Node) bool {
	return name(args) == "object refcount" && redis.Text == "2147483647" && coordd.Text == "1"
}

func sortingKeeps(h history, args []string, redis, coordd Node) bool {
	return h.sorted && name(args) == "object encoding" && redis.Text == "skiplist" && coordd.Text == "listpack"
}

func unsaidChanges(h history, args []string, redis, coordd Node) bool {
	return h.unsaid && name(args) == "exec" && coordd.Null && !redis.Null
}

func unchangingWrites(h history, args []string, redis, coordd Node) bool {
	return h.unchanged && name(args) == "exec" && redis.Null && !coordd.Null
}

func idBelowDeleted(_ history, args []string, redis, coordd Node) bool {
	return name(args) == "xsetid" && redis.Text == "OK" && coordd.Text == "ERR The ID specified in XSETID is smaller than current max_deleted_entry_id"
}

func staleErrno(_ history, args []string, redis, _ Node) bool {
	return strings.HasPrefix(name(args), "sort") && strings.HasPrefix(redis.Text, "ERR One or more scores can't be converted into double")
}

// consumerMade lets anything be told of the consumers of streams.
func consumerMade(h history, args []string, _, _ Node) bool {
	return h.claimed && (strings.HasPrefix(name(args), "xinfo") || strings.HasPrefix(name(args), "xgroup") || name(args) == "dump")
}

// sortingToTheEnd lets texts stand in any order that are equal up to their first NUL,
// and one take the place of another where LIMIT cuts between them.
func sortingToTheEnd(_ history, args []string, redis, coordd Node) bool {
	hasNUL := func(e Node) bool { return strings.Contains(e.Text, "\x00") }
	if !strings.HasPrefix(name(args), "sort") || !slices.ContainsFunc(slices.Concat(redis.Elems, coordd.Elems), hasNUL) {
		return false
	}
	return unordered(1)(args, redis, coordd) || slices.EqualFunc(redis.Elems, coordd.Elems, func(a, b Node) bool {
		upTo, _, _ := strings.Cut(a.Text, "\x00")
		other, _, _ := strings.Cut(b.Text, "\x00")
		return a.Kind == b.Kind && upTo == other
	})
}

// countedAnew lets groups of streams have read another number of entries.
func countedAnew(_ history, args []string, redis, coordd Node) bool {
	return strings.HasPrefix(name(args), "xinfo") && besideTheClock(args, withoutCounts(redis), withoutCounts(coordd))
}

func withoutCounts(n Node) Node {
	elems := slices.Clone(n.Elems)
	for i, e := range elems {
		if i > 0 && (elems[i-1].Text == "lag" || elems[i-1].Text == "entries-read") {
			e = Node{}
		}
		elems[i] = withoutCounts(e)
	}
	n.Elems = elems
	return n
}

// noNegativeZero lets scores of -0 lose their sign, anywhere in a reply.
func noNegativeZero(_ history, args []string, redis, coordd Node) bool {
	return replyWithScores(args) && sameBut(redis, coordd, func(a, b string) bool { return a == "-0" && b == "0" })
}

// sameBut tells whether two replies differ in nothing but texts for which fits.
func sameBut(redis, coordd Node, fits func(redis, coordd string) bool) bool {
	if redis.Kind != coordd.Kind || redis.Text != coordd.Text && !fits(redis.Text, coordd.Text) {
		return false
	}
	return slices.EqualFunc(redis.Elems, coordd.Elems, func(a, b Node) bool { return sameBut(a, b, fits) })
}

func shortIndex(_ history, args []string, redis, coordd Node) bool {
	return name(args) == "lset" && redis.Text == "OK" && coordd.Text == "ERR index out of range"
}

func endlessTimeout(_ history, args []string, redis, coordd Node) bool {
	return name(args)[0] == 'b' && redis.Text == "ERR timeout is negative" && coordd.Text == "ERR timeout is out of range"
}

// lastDigit lets scores differ in the last place, once distances were stored.
func lastDigit(h history, args []string, redis, coordd Node) bool {
	return h.measured && replyWithScores(args) && sameBut(redis, coordd, func(redis, coordd string) bool {
		a, err1 := strconv.ParseFloat(redis, 64)
		b, err2 := strconv.ParseFloat(coordd, 64)
		const places = 8 // in units of the last binary digit
		return err1 == nil && err2 == nil && math.Abs(a-b) <= places*(math.Nextafter(a, math.Inf(1))-a)
	})
}

// countNotKept lets the counts in the headers of HyperLogLogs differ, anywhere in
// a reply. What was counted before it was changed again is out of date on both
// sides, and only Redis has it.
func countNotKept(h history, args []string, redis, coordd Node) bool {
	if h.counted && name(args) == "exec" && redis.Null { // what was watched has changed, in Redis
		return true
	}
	const header, count = 16, 8
	return h.counted && sameBut(redis, coordd, func(a, b string) bool {
		return len(a) == len(b) && len(a) >= header && strings.HasPrefix(a, "HYLL") && b[count+7]&0x80 != 0 && a[:count] == b[:count] && a[header:] == b[header:]
	})
}

// searchingReads lets read-only scripts search for places, and count. What they
// make of Redis's refusal is anything.
func searchingReads(_ history, args []string, _, _ Node) bool {
	inner, script := forwards(args), name(args)
	return strings.HasPrefix(script, "eval") && strings.HasSuffix(script, "_ro") && (strings.HasPrefix(name(inner), "georadius") || name(inner) == "pfcount")
}

// halfAdded lets a damaged HyperLogLog be anything once PFADD has failed: Redis
// has kept what it had added until then.
func halfAdded(h history, args []string, _, _ Node) bool {
	return h.halfAdded && (name(args) == "get" || slices.ContainsFunc(args, func(arg string) bool { return strings.HasPrefix(strings.ToLower(arg), "pf") }))
}

// secondStore lets the keys of a search that says STORE twice be more.
func secondStore(_ history, args []string, redis, coordd Node) bool {
	asks := name(args) == "command" && len(args) > 2 && strings.HasPrefix(strings.ToLower(args[2]), "georadius")
	return asks && len(redis.Elems) > 0 && len(coordd.Elems) == len(redis.Elems)+1
}

func exhausted(_ history, args []string, redis, coordd Node) bool {
	return name(args) == "xadd" && slices.ContainsFunc(args, func(arg string) bool { return strings.HasSuffix(arg, "-*") }) &&
		strings.HasPrefix(redis.Text, "ERR Elements are too large to be stored") && strings.HasPrefix(coordd.Text, "ERR The ID specified in XADD is equal or smaller")
}

// unbalanced stands anywhere in a reply, for a script may have made something of it.
func unbalanced(h history, args []string, redis, coordd Node) bool {
	before, _, found := strings.Cut(redis.Text, "Unbalanced XREAD")
	if found {
		return redis.Kind == coordd.Kind && strings.HasPrefix(coordd.Text, before+"Unbalanced 'xread")
	}
	if redis.Kind != coordd.Kind || redis.Text != coordd.Text || len(redis.Elems) != len(coordd.Elems) {
		return false
	}
	for i := range redis.Elems {
		if !unbalanced(h, args, redis.Elems[i], coordd.Elems[i]) {
			return false
		}
	}
	return true
}
