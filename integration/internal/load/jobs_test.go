package load

import (
	"strings"
	"testing"

	"coordd/resp"
)

func TestOnlyAFailedReadSparesOtherGroups(t *testing.T) {
	for _, test := range []struct {
		pipeline       string // a command that begins with - has failed
		layout         string
		wantsViolation bool
	}{
		{"SET a 1; -LPUSH q a; -SET b 1", "several", false},
		{"-LPUSH q a; SET a 1", "several", true},
		{"-BLPOP q 1; SET a 1", "several", true},
		{"-LRANGE q 0 -1; SET a 1", "one", true},
		{"-LRANGE q 0 -1; SET a 1", "several", false},
		{"-LRANGE q 0 -1; LPUSH q a", "several", true},
		{"-CHANGES KEY {q}:state; SET a 1", "several", false},
		{"-CHANGES KEY {q}:state; DEL q", "several", true},
		{"-LRANGE q 0 -1; SET a 1; -LPUSH q a; SET b 1", "several", true},
		{"-CHANGES KEY {q}:state; DEL q", "resharding", false},
		{"-LPUSH q a; DEL q", "resharding", true},
	} {
		var request [][]string
		var replies []resp.Reply
		for command := range strings.SplitSeq(test.pipeline, "; ") {
			command, failed := strings.CutPrefix(command, "-")
			reply := resp.OK
			if failed {
				reply = resp.Error("CLUSTERDOWN no leader")
			}
			request, replies = append(request, strings.Fields(command)), append(replies, reply)
		}
		if _, _, split := findSplit(request, replies, test.layout != "one", test.layout == "resharding"); split != test.wantsViolation {
			t.Errorf("%q with the layout %q: a violation is %t", test.pipeline, test.layout, split)
		}
	}
}
