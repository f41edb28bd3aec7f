package failure

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"coordd/frontend/testnode"
)

func TestOnlyAWriteThatMayHaveRunIsUnknown(t *testing.T) {
	unavailable, lost := errors.New("unavailable"), errors.New("lost")
	c := Classifier{Unavailable: unavailable, Timeout: time.Second, Quorum: &testnode.State{}}
	for _, test := range []struct {
		err   error
		write bool
		want  string
	}{
		{lost, true, UnknownOutcome},
		{lost, false, c.NoLeader()},
		{fmt.Errorf("group 1: %w", unavailable), true, c.NoLeader()},
		{ErrMoving, true, ErrMoving.Error()},
	} {
		if got := c.Reply(test.err, test.write).Str; got != test.want {
			t.Errorf("%v, write %v: got %q, want %q", test.err, test.write, got, test.want)
		}
	}
}
