package healthcheck

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestHealthChangesAfterConsecutiveResults(t *testing.T) {
	for _, c := range []struct {
		failures, passes int
		results, changes string // + is a pass, and ^ a change
	}{
		{2, 1, "--+-+---+", "^ ^   ^ ^"},
		{1, 3, "+-++-++++-", "^^     ^ ^"},
		{2, 2, "-+-++-+--", "^   ^   ^"},
	} {
		synctest.Test(t, func(t *testing.T) {
			began, changes := time.Now(), ""
			checker := New(Rule{time.Second, c.failures, c.passes}, func(context.Context) error {
				if c.results[time.Since(began)/time.Second] == '+' {
					return nil
				}
				return errors.New("sick")
			})
			for range c.results {
				changed, _ := checker.Next(t.Context())
				changes += map[bool]string{true: "^", false: " "}[changed]
			}
			if changes != c.changes {
				t.Errorf("%+v: changes %q", c, changes)
			}
		})
	}
}

func TestAProbeThatHangsFailsAndIsNotRepeated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var probes atomic.Int64
		recovered := make(chan struct{})
		checker := New(Rule{time.Second, 1, 1}, func(context.Context) error {
			probes.Add(1)
			<-recovered
			return nil
		})
		for range 5 {
			if _, err := checker.Next(t.Context()); err != nil || fmt.Sprint(checker.Problem()) != "no response within 1s" || probes.Load() != 1 {
				t.Fatalf("%d probes, problem %v, error %v", probes.Load(), checker.Problem(), err)
			}
		}
		close(recovered)
		if changed, _ := checker.Next(t.Context()); !changed || checker.Problem() != nil {
			t.Errorf("after its recovery: %v", checker.Problem())
		}
	})
}
