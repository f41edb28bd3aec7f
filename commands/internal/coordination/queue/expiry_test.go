package queue_test

import (
	"fmt"
	"strings"
	"testing"

	"coordd/commands/internal/enginetest"
	"coordd/resp"
	"coordd/store"
)

// When more is due than an entry's begin ends, a command comes across an item whose
// time is over, and the item comes back in the midst of it. That may make keys beside
// the one that is looked at. Where these lie in memory hangs on their names, on how
// many there are, and on when a node took its last snapshot, and nobody may notice.
func TestItemsComeBackWithinACommand(t *testing.T) {
	const info = "%%6 $5 ready :%d $8 reserved :1 $7 delayed :0 $4 dead :0 $9 dead-list $9 {LIST}:dead $7 next-ms :97000 "
	for _, test := range []struct{ before, last, want string }{
		{"GET x", "ACK LIST LONG", ":1 "},
		{"GET x", "NACK LIST LONG", ":1 "},
		{"GET x", "EXTEND LIST LONG PX 5", ":1 "},
		{"GET x", "QUEUEINFO LIST", fmt.Sprintf(info, 2)},
		{"DEL LIST", "QUEUEINFO LIST", fmt.Sprintf(info, 1)},
		// What has nowhere to go stays reserved, also when it was the last one.
		{"SET LIST x", "ACK LIST SHORT", ":1 "},
		{"SET LIST x|ACK LIST LONG", "ACK LIST SHORT", ":1 "},
	} {
		for queues := range 5 {
			for _, frozen := range []bool{false, true} {
				l := enginetest.NewLog(t)
				names := reserveTwo(l, queues)
				for line := range strings.SplitSeq(test.before, "|") {
					l.Do(1000, strings.Fields(names.Replace(line))...)
				}
				for i := range store.MaxExpirePerEntry {
					l.Do(1000, "SET", fmt.Sprint("k", i), "x", "PX", "900")
				}
				if frozen {
					l.Engine.Freeze().Release()
				}
				reply := l.Do(3000, strings.Fields(names.Replace(test.last))...)
				got := strings.ReplaceAll(string(reply.Append(nil, resp.Wire)), "\r\n", " ")
				if want := names.Replace(test.want); got != want {
					t.Errorf("%s, %s: with %d more queues, frozen %v: %s, want %s", test.before, test.last, queues, frozen, got, want)
				}
			}
		}
	}
}

// reserveTwo reserves two of the three items of a list, for 1 s and for 99 s, and an
// item of each of some more. It replaces the names of the list and of the two tickets.
func reserveTwo(l *enginetest.Log, more int) *strings.Replacer {
	reserve := func(list, px string) string {
		return fmt.Sprint(l.Do(1000, "RESERVE", list, "w", "PX", px).Elems[0].Int)
	}
	for i := range more {
		l.Do(1000, "RPUSH", fmt.Sprint("q", i), "v")
		reserve(fmt.Sprint("q", i), "100000")
	}
	list := fmt.Sprint("q", more)
	l.Do(1000, "RPUSH", list, "a", "b", "c")
	return strings.NewReplacer("LIST", list, "SHORT", reserve(list, "1000"), "LONG", reserve(list, "99000"))
}
