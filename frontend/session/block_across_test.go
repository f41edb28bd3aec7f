package session

import (
	"fmt"
	"strings"
	"testing"

	"coordd/frontend/block"
)

func TestOncePopKeepsTheOrderOfItsKeys(t *testing.T) {
	for _, c := range []struct{ push, pop, part string }{
		{"RPUSH %s", "BLPOP @a @b @c 0", "BLPOP @c 0"},
		{"RPUSH %s", "BLMPOP 0 3 @a @b @c LEFT", "BLMPOP 0 1 @c LEFT"},
		{"ZADD %s 1", "BZPOPMIN @b @c @a @c 0", "BZPOPMIN @c 0"},
	} {
		r := newStretchRig(t)
		keys := strings.NewReplacer("@a", keyIn(r.rig, 0, 0), "@b", keyIn(r.rig, 1, 0), "@c", keyIn(r.rig, 2, 0))
		r.setWaiter(func(request block.Request) block.Outcome { // as if the earlier keys had been empty
			return blockOutcome(request.Transact(strings.Fields(keys.Replace(c.part)), false))
		})
		r.serve(keys.Replace(fmt.Sprintf(c.push+" second\n"+c.push+" first", "@c", "@b")))
		for i, want := range []string{"first", "second"} {
			if got := r.serve(fmt.Sprintf("ONCE s %d 0 %s", i+1, keys.Replace(c.pop))); !strings.Contains(got, want) {
				t.Errorf("%s: got %s, want %s", c.pop, got, want)
			}
		}
	}
}
