package listappend

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// parse reads a history. A line is a transaction: from-to, the outcome, then
// its operations: k+5 is an append of 5, k+5>3 one that answered 3, k=4,5 a
// read, k= a read of nothing. A line that ends in ? has no end in time.
func parse(t *testing.T, text string) []Transaction {
	t.Helper()
	var history []Transaction
	number := func(s string) int {
		n, err := strconv.Atoi(s)
		if err != nil {
			t.Fatalf("%q: %v", text, err)
		}
		return n
	}
	for _, line := range strings.Split(strings.TrimSpace(text), "\n") {
		words := strings.Fields(line)
		from, to, _ := strings.Cut(words[0], "-")
		txn := Transaction{Client: len(history), Call: int64(number(from)),
			Outcome: map[string]Outcome{"ok": OK, "unknown": Unknown, "failed": Failed}[words[1]]}
		if txn.Outcome == OK {
			txn.Return = int64(number(to))
		}
		for _, word := range words[2:] {
			if key, rest, isAppend := strings.Cut(word, "+"); isAppend {
				value, length, _ := strings.Cut(rest+">0", ">")
				length, _, _ = strings.Cut(length, ">")
				txn.Ops = append(txn.Ops, Append(key, number(value), number(length)))
				continue
			}
			key, rest, _ := strings.Cut(word, "=")
			op := Read(key)
			for _, value := range strings.FieldsFunc(rest, func(r rune) bool { return r == ',' }) {
				op.Values = append(op.Values, number(value))
			}
			txn.Ops = append(txn.Ops, op)
		}
		history = append(history, txn)
	}
	return history
}

// names are those of the anomalies, each once, sorted.
func names(found []Anomaly) []string {
	var all []string
	for _, a := range found {
		all = append(all, a.Name)
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// Each anomaly is found in the smallest history that shows it, and named; what
// only looks like it is not.
func TestAnomalies(t *testing.T) {
	for _, c := range []struct {
		what, history string
		want          []string
	}{
		{"nothing", "0-9 ok", nil},
		{"a serial run", `0-1 ok x+1>1 y+2
			2-3 ok x=1 x+3>2 x=1,3
			4-5 ok y=2 x=1,3`, nil},
		{"two at once in the order of neither's beginning", `0-9 ok x+1
			1-8 ok x+2
			10-11 ok x=2,1`, nil},
		{"a failed one that nobody saw", `0-1 failed x+1
			2-3 ok x=`, nil},
		{"an unknown one that nobody saw", `0-? unknown x+1 y+2
			2-3 ok x= y=`, nil},
		{"an unknown one that took effect late", `0-? unknown x+1 y+2
			2-3 ok x= y=
			4-5 ok x=1 y=2`, nil},

		{"an append in another order by each key", `0-9 ok x+1 y+1
			0-9 ok x+2 y+2
			10-11 ok x=1,2 y=2,1`, []string{"G0"}},
		{"an append in the midst of another's", `0-9 ok x+1 x+2
			0-9 ok x+3
			10-11 ok x=1,3,2`, []string{"G0"}},
		{"lengths that tell an order of each key", `0-9 ok x+1>1 y+1>2
			0-9 ok x+2>2 y+2>1`, []string{"G0"}},
		{"two that saw each other", `0-9 ok x+1 y=1
			0-9 ok y+1 x=1`, []string{"G1c"}},
		{"a read of the later write, a write behind the earlier", `0-9 ok x+1 y=1
			0-9 ok x+2 y+1
			10-11 ok x=1,2`, []string{"G1c"}},
		{"a torn view", `0-9 ok x+1 y+1
			0-9 ok x=1 y=`, []string{"G-single"}},
		{"write skew", `0-9 ok x= y+1
			0-9 ok y= x+1`, []string{"G2"}},
		{"two that saw two writes in another order", `0-9 ok x+1
			0-9 ok y+1
			0-9 ok x=1 y=
			0-9 ok x= y=1`, []string{"G2"}},

		{"an append before one that had ended", `0-1 ok x+1
			2-3 ok x+2
			4-5 ok x=2,1`, []string{"G0-realtime"}},
		{"a read from the future", `2-3 ok x+1
			0-1 ok x=1`, []string{"G1c-realtime"}},
		{"a stale read", `0-1 ok x+1
			2-3 ok x=
			4-5 ok x=1`, []string{"G-single-realtime"}},
		{"an append that was lost", `0-1 ok x+1
			2-3 ok x=`, []string{"G-single-realtime"}},
		{"an append that was lost, though it said where it was", `0-1 ok x+1>1
			2-3 ok x=`, []string{"G-single-realtime"}},
		{"an append that was lost, and another that was on its way", `0-1 ok x+1
			0-9 ok x+2>2
			3-4 ok x=`, []string{"G-single-realtime"}},
		{"a value that went away", `0-9 ok x+1
			1-2 ok x=1
			3-4 ok x=`, []string{"G-single-realtime"}},
		{"two stale reads, each of what the other had seen", `0-9 ok x+1
			0-9 ok y+1
			1-2 ok x=1
			1-2 ok y=1
			3-4 ok x=
			3-4 ok y=`, []string{"G-single-realtime"}},
		{"two appends, in one order by the time and in the other by a view of both", `0-20 ok x+1
			0-20 ok y+1
			1-2 ok x=1
			3-4 ok y=
			0-20 ok y=1 x=`, []string{"G2-realtime"}},

		{"a read of what failed", `0-1 failed x+1
			2-3 ok x=1`, []string{AbortedRead}},
		{"a read from within a transaction", `0-9 ok x+1 x+2
			0-9 ok x=1
			10-11 ok x=1,2`, []string{"G-single", IntermediateRead}},
		{"a read that does not see the own append", `0-9 ok x+1 x=`, []string{Internal}},
		{"a read that sees less than the one before", `0-9 ok x+1
			10-11 ok x=1 x=`, []string{Internal}},
		{"a read that sees another's append between", `0-9 ok x+1
			0-9 ok x= x=1`, []string{Internal}},
		{"an append twice", `0-9 ok x+1
			10-11 ok x=1,1`, []string{DuplicateElements}},
		{"a value from nowhere", `0-9 ok x+1
			10-11 ok x=1,7`, []string{"unwritten"}},
		{"two orders", `0-9 ok x+1
			0-9 ok x+2
			10-11 ok x=1,2
			10-11 ok x=2,1`, []string{IncompatibleOrder}},
		{"two beginnings", `0-9 ok x+1
			0-9 ok x+2
			10-11 ok x=1,2
			10-11 ok x=2`, []string{IncompatibleOrder}},
		{"a length that no read confirms", `0-9 ok x+1>2
			0-9 ok x+2
			10-11 ok x=1,2`, []string{IncompatibleOrder}},
		{"one length twice", `0-9 ok x+1>1
			0-9 ok x+2>1`, []string{IncompatibleOrder}},
		{"a length that cannot be", `0-9 ok x+1>2`, []string{IncompatibleOrder}},
		{"an update that was lost", `0-9 ok x= x+1
			0-9 ok x= x+2
			10-11 ok x=1,2`, []string{"G-single", LostUpdate}},
		{"half of an unknown one", `0-? unknown x+1 y+1
			10-11 ok x=1
			12-13 ok y=`, []string{"G-single-realtime", Torn}},
		{"half of an unknown one, seen at once", `0-? unknown x+1 y+1
			10-11 ok x=1 y=`, []string{"G-single"}},
		{"half of an acknowledged one", `0-9 ok x+1>1 y+1>1
			10-11 ok x=1
			12-13 ok y=`, []string{"G-single-realtime", Torn}},
		{"an unknown one of which nobody looked for the other half", `0-? unknown x+1 y+1
			10-13 ok x=1
			12-13 ok y=`, nil},
		{"a value appended twice", `0-9 ok x+1
			0-9 ok x+1`, []string{UnusableHistory}},
	} {
		found := Check(parse(t, c.history))
		if !slices.Equal(names(found), c.want) {
			t.Errorf("%s: %v, want %v\n%v", c.what, names(found), c.want, found)
		}
	}
}

// A cycle that is reported is the shortest, and its text tells the whole story.
func TestReport(t *testing.T) {
	found := Check(parse(t, `0-10 ok x+1>1 y+2>1
		11-20 ok x=1 y+3>2
		15-25 ok x=1 y=2
		26-30 ok x+4>2 y=2,3
		31-? unknown x+5 y+6
		40-50 ok x=1 y=2,3
		60-70 ok x=1,4,5`))
	if len(found) != 1 {
		t.Fatalf("found %v", found)
	}
	want := `G-single-realtime: 2 transactions, each of which comes before the next, and the last before the first
  T5 before T3: T5 read x without 4, which T3 appended (rw)
  T3 before T5: T5 began 10ns after T3 had ended (rt)
  T5: client 5, 40ns to 50ns, ok: read x [1]; read y [2 3]
  T3: client 3, 26ns to 30ns, ok: append x 4 -> 2; read y [2 3]`
	if got := found[0].String(); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

// However broken the database, the report stays short.
func TestReportIsBounded(t *testing.T) {
	var lines []string
	for i := range 500 {
		lines = append(lines, fmt.Sprintf("%d-%d ok x+%d", 10*i, 10*i+1, i+1), fmt.Sprintf("%d-%d ok x=%d", 10*i+2, 10*i+3, i+1))
	}
	found := Check(parse(t, strings.Join(lines, "\n")))
	if len(found) == 0 || len(found) > 3*perName {
		t.Errorf("%d anomalies are reported", len(found))
	}
}
