package load

import (
	"strings"
	"testing"

	"coordd/resp"
)

func TestOnlyAFailedReadSparesOtherGroups(t *testing.T) {
	for _, test := range []struct {
		pipeline       string // a command that begins with - has failed
		severalGroups  bool
		wantsViolation bool
	}{
		{"SET a 1; -LPUSH q a; -SET b 1", true, false},
		{"-LPUSH q a; SET a 1", true, true},
		{"-BLPOP q 1; SET a 1", true, true},
		{"-LRANGE q 0 -1; SET a 1", false, true},
		{"-LRANGE q 0 -1; SET a 1", true, false},
		{"-LRANGE q 0 -1; LPUSH q a", true, true},
		{"-CHANGES KEY {q}:state; SET a 1", true, false},
		{"-CHANGES KEY {q}:state; DEL q", true, true},
		{"-LRANGE q 0 -1; SET a 1; -LPUSH q a; SET b 1", true, true},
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
		if _, _, split := findSplit(request, replies, test.severalGroups); split != test.wantsViolation {
			t.Errorf("%q with several groups %t: a violation is %t", test.pipeline, test.severalGroups, split)
		}
	}
}
