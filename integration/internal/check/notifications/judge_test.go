package notifications

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

// TestHistory: who looks into a fault finds the write, and what came in its place.
func TestHistory(t *testing.T) {
	j := New(first)
	for n := 1; n <= 3; n++ {
		j.Sent(n, &Write{Call: int64(10 * n), Return: int64(10*n + 5), Events: events(n)})
	}
	c, other := j.Connect("s", 1), j.Connect("other", 1)
	for _, event := range append(of(1), events(3)...) {
		c.Saw(event)
	}
	for _, event := range of(1, 2, 3) {
		other.Saw(event)
	}
	j.Journal(1, 2, 3)
	j.Settle()
	j.Settle() // which forgets what nobody needs
	history := j.History()
	for _, want := range []string{"entry 1: write 2, 20ns to 25ns: mark 2; set k0; done 2", "s, at event 1 of entry 1, saw: mark 3; set k1"} {
		if !strings.Contains(history, want) {
			t.Errorf("%q is missing in\n%s", want, history)
		}
	}
	if strings.Contains(history, "other") || strings.Contains(history, "write 1") {
		t.Errorf("more than is needed:\n%s", history)
	}
}

// first is the number of a write by its first event, "mark n".
func first(event string) int {
	var n int
	if _, err := fmt.Sscanf(event, "mark %d", &n); err != nil {
		return 0
	}
	return n
}

// events are those of a write.
func events(n int) []string {
	return []string{fmt.Sprintf("mark %d", n), fmt.Sprintf("set k%d", n%2), fmt.Sprintf("done %d", n)}
}

// play judges a case of TestJudge. Writes 1 to 6 are sent at 10, 20 ... and
// acknowledged 5 later, but for 4, whose outcome stays unknown; a subscriber
// asks at 11 and is confirmed at 12.
func play(journal []int, closed bool, saw []string) []string {
	j := New(first)
	for n := 1; n <= 6; n++ {
		w := &Write{Call: int64(10 * n), Return: int64(10*n + 5), Events: events(n)}
		if n == 4 {
			w.Return = 0
		}
		j.Sent(n, w)
	}
	c := j.Connect("s", 11)
	c.Confirmed(12, false)
	for _, event := range saw {
		c.Saw(event)
	}
	for _, n := range journal { // in pieces, as it is in a run
		j.Journal(n)
		j.Settle()
	}
	if closed {
		c.Close()
	}
	j.Finish()
	return j.Faults()
}

// of are the events of some writes.
func of(numbers ...int) []string {
	var all []string
	for _, n := range numbers {
		all = append(all, events(n)...)
	}
	return all
}

func TestJudge(t *testing.T) {
	whole := []int{1, 2, 3, 4, 5, 6}
	for _, c := range []struct {
		what    string
		journal []int
		closed  bool
		saw     []string
		want    string // a word of the only fault; "" for none
	}{
		{"everything", whole, false, of(whole...), ""},
		{"from the first that was sent after the confirmation", whole, false, of(2, 3, 4, 5, 6), ""},
		{"an end in the middle of a write", whole, true, of(2, 3)[:4], ""},
		{"nothing, and then the end", whole, true, nil, ""},
		{"an unknown one that did not take effect", []int{1, 2, 3, 5, 6}, false, of(2, 3, 5, 6), ""},
		{"another order, by all", []int{1, 3, 2, 4, 6, 5}, false, of(3, 2, 4, 6, 5), ""},

		{"a late beginning", whole, false, of(3, 4, 5, 6), "missed write 2"},
		{"a beginning in the middle", whole, false, of(2, 3, 4, 5, 6)[1:], "in the middle"},
		{"a gap", whole, false, of(2, 3, 5, 6), "before its turn"},
		{"one twice", whole, false, of(2, 3, 3, 4, 5, 6), "again"},
		{"one again later", whole, false, of(2, 3, 4, 5, 6, 2), "again"},
		{"another order than the journal", whole, false, of(2, 4, 3, 5, 6), "before its turn"},
		{"an event missing", whole, false, slices.Delete(of(2, 3, 4, 5, 6), 4, 5), "lost, repeated or mixed"},
		{"an event twice", whole, false, slices.Insert(of(2, 3, 4, 5, 6), 4, "set k1"), "lost, repeated or mixed"},
		{"another transaction's events between", whole, false, slices.Concat(of(2)[:2], of(3), of(2)[2:], of(4, 5, 6)), "before its turn"},
		{"a write that nobody sent", whole, false, of(2, 3, 7, 4, 5, 6), "nobody sent"},
		{"a write that did not take effect", []int{1, 2, 3, 5, 6}, false, of(2, 3, 4, 5, 6), "did not take effect"},
		{"one that did not take effect, last", []int{1, 2, 3, 5, 6}, false, of(2, 3, 5, 6, 4), "did not take effect"},
		{"silence", whole, false, nil, "did not see the last"},
		{"silence from some time on", whole, false, of(2, 3, 4), "did not see the last"},
		{"a write that was lost", []int{1, 2, 3, 4, 5}, false, of(2, 3, 4, 5), "write 6 was acknowledged"},
		{"a write that took effect twice", []int{1, 2, 2, 3, 4, 5, 6}, false, of(2, 3, 4, 5, 6), "twice"},
		{"a write that was never sent", []int{1, 2, 3, 4, 5, 6, 9}, false, of(2, 3, 4, 5, 6), "never was sent"},
	} {
		faults := play(c.journal, c.closed, c.saw)
		switch {
		case c.want == "" && len(faults) == 0:
		case len(faults) != 1 || c.want == "" || !strings.Contains(faults[0], c.want):
			t.Errorf("%s: %q, want %q", c.what, faults, c.want)
		}
	}
}

// What was over when a connection subscribed does not come to it, unless its node
// was cut off: then what comes must still be whole and in order.
func TestOldEvents(t *testing.T) {
	for _, c := range []struct {
		early bool
		saw   []string
		want  string // a word of the only fault; "" for none
	}{
		{false, of(2, 3, 4), "was over when it subscribed"},
		{false, of(1, 2, 3, 4), "was over when it subscribed"},
		{true, of(2, 3, 4), ""},
		{true, of(1, 2, 3, 4), ""},
		{true, of(1, 2, 3, 4)[1:], "in the middle"},
		{true, of(1, 3, 4), "before its turn"},
		{true, of(1, 2, 4, 3), "before its turn"},
		{true, of(1, 2), "did not see the last"},
	} {
		j := New(first)
		for n := 1; n <= 4; n++ {
			j.Sent(n, &Write{Call: int64(10 * n), Return: int64(10*n + 5), Events: events(n)})
		}
		j.Journal(1)
		j.Settle() // which forgets the first
		s := j.Connect("s", 26)
		s.Confirmed(27, c.early)
		for _, event := range c.saw {
			s.Saw(event)
			j.Settle()
		}
		j.Journal(2, 3, 4)
		j.Finish()
		if faults := j.Faults(); c.want == "" && len(faults) > 0 || c.want != "" && (len(faults) != 1 || !strings.Contains(faults[0], c.want)) {
			t.Errorf("early %v, saw %q: %q, want %q", c.early, c.saw, faults, c.want)
		}
	}
}

// A long run with connections that come and go is accepted, and its memory
// does not grow.
func TestLongRun(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	j := New(first)
	open := make([]*Connection, 3)
	for n := 1; n <= 20_000; n++ {
		now := int64(10 * n)
		j.Sent(n, &Write{Call: now, Return: now + 5, Events: events(n)})
		i := r.IntN(len(open))
		switch c := open[i]; {
		case c == nil:
			open[i] = j.Connect(fmt.Sprint("s", n), now-2)
			open[i].Confirmed(now-1, false)
		case r.IntN(100) == 0:
			c.Close()
			open[i] = nil
		}
		for _, c := range open {
			if c != nil {
				for _, event := range events(n) {
					c.Saw(event)
				}
			}
		}
		j.Journal(n)
		if n%50 == 0 {
			j.Settle()
			if len(j.writes) > 200 || len(j.journal) > 200 {
				t.Fatalf("%d writes and %d entries are kept", len(j.writes), len(j.journal))
			}
		}
	}
	j.Finish()
	if len(j.Faults()) > 0 || j.Events() < 20_000 {
		t.Errorf("%d events, %q", j.Events(), j.Faults())
	}
}

// What others have seen already is kept for a subscription that is on its way.
func TestSlowSubscription(t *testing.T) {
	j := New(first)
	j.Sent(1, &Write{Call: 10, Return: 20, Events: events(1)})
	quick := j.Connect("quick", 1)
	quick.Confirmed(2, false)
	slow := j.Connect("slow", 15)
	for _, event := range of(1) {
		quick.Saw(event)
	}
	j.Journal(1)
	j.Settle()
	slow.Confirmed(30, false)
	for _, event := range of(1) {
		slow.Saw(event)
	}
	j.Finish()
	if len(j.Faults()) > 0 || j.Events() != 6 {
		t.Errorf("%d events, %q", j.Events(), j.Faults())
	}
}
