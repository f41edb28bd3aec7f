package node

import (
	"strings"
	"testing"

	"coordd/commands/core"
	"coordd/commands/transcript"
)

// The categories of every command that a node has are those of the real Redis,
// but for what is said here.
func TestCategoriesAgainstRedis(t *testing.T) {
	redis, ok := transcript.RedisClient(t)
	if !ok {
		return
	}
	table := fullTable(t)
	for _, s := range table.All() {
		for _, spec := range append([]*core.Spec{s}, table.Subs(s.Name)...) {
			theirs, err := redis.Do("COMMAND", "INFO", spec.Name)
			if err != nil || len(theirs.Elems) != 1 {
				t.Fatalf("COMMAND INFO %s: %v %v", spec.Name, theirs, err)
			}
			if len(theirs.Elems[0].Elems) < 7 {
				continue // newer, or coordd's own
			}
			var want []string
			for _, c := range theirs.Elems[0].Elems[6].Elems {
				if c.Str != "@blocking" || !strings.HasPrefix(spec.Name, "wait") { // users with -@blocking keep WAIT, which never waits
					want = append(want, strings.TrimPrefix(c.Str, "@"))
				}
			}
			if got := table.Categories(spec); strings.Join(got, " ") != strings.Join(want, " ") {
				t.Errorf("%s is of %v, in Redis of %v", spec.Name, got, want)
			}
		}
	}
}
