package queue_test

import (
	"fmt"
	"slices"
	"strconv"
	"testing"

	"coordd/commands/internal/enginetest"
	"coordd/internal/features"
)

// deadLetters runs a worker that dies of any batch with "poison", until the queue is empty.
func deadLetters(t *testing.T, version, maxTries int) (dead []string) {
	l := enginetest.NewLog(t)
	l.Engine.SetFeatureVersion(version)
	now := int64(1000)
	l.Do(now, "LPUSH", "q", "a", "poison", "b")
	for range 20 {
		now += 1000
		ack, survives := []string{"ACK", "q"}, true
		for _, item := range l.Do(now, "RESERVE", "q", "w", "PX", "100", "COUNT", "5", "MAXTRIES", strconv.Itoa(maxTries)).Elems {
			ack, survives = append(ack, fmt.Sprint(item.Elems[0].Int)), survives && item.Elems[1].Str != "poison"
		}
		if survives {
			l.Do(now, ack...)
		}
		l = l.Restored()
	}
	if left := l.Do(now, "QUEUEINFO", "q").Elems; left[1].Int+left[3].Int != 0 {
		t.Errorf("the queue is not empty: %v", left)
	}
	for _, item := range l.Do(now, "LRANGE", "{q}:dead", "0", "-1").Elems {
		dead = append(dead, item.Str)
	}
	slices.Sort(dead)
	return dead
}

func TestOnlyThePoisonItemOfABatchIsDeadLettered(t *testing.T) {
	for version, want := range map[int][]string{features.V2: {"a", "b", "poison"}, features.V3: {"poison"}} {
		for maxTries := 1; maxTries <= 3; maxTries++ {
			if got := deadLetters(t, version, maxTries); !slices.Equal(got, want) {
				t.Errorf("feature version %d, MAXTRIES %d: dead letters %q, want %q", version, maxTries, got, want)
			}
		}
	}
}

func TestUntriedItemKeepsItsTry(t *testing.T) {
	l := enginetest.NewLog(t)
	l.Do(1, "LPUSH", "q", "a")
	for range 3 {
		item := l.Do(1, "RESERVE", "q", "w", "PX", "100", "MAXTRIES", "1").Elems
		if len(item) == 0 || item[2].Int != 1 {
			t.Fatalf("got %v, want the first try", item)
		}
		if got := l.Do(1, "NACK", "q", fmt.Sprint(item[0].Int), "UNTRIED"); got.Int != 1 {
			t.Fatal(got)
		}
	}
	old := enginetest.NewLog(t)
	old.Engine.SetFeatureVersion(features.V2)
	if got := old.Do(1, "NACK", "q", "1", "UNTRIED"); !got.IsError() {
		t.Errorf("feature version 2: %v", got)
	}
}
