package lock_test

import (
	"fmt"
	"strings"
	"testing"

	"coordd/commands/internal/enginetest"
	"coordd/internal/features"
	"coordd/internal/resputil"
)

func TestAgeRestartsOnlyWithANewToken(t *testing.T) {
	log, now := enginetest.NewLog(t), int64(1_700_000_000_000)
	log.Store.SetFeatureVersion(features.V6)
	log.Do(now, "LOCK", "l", "old", "600000", "SHARED")
	log.Store.SetFeatureVersion(features.V7)
	for _, step := range []struct{ command, ages string }{
		{"LOCK l old 600000 SHARED", "[-1]"},
		{"LOCK l a 600000 SHARED", "[-1 1000]"},
		{"UNLOCK l old", "[2000]"},
		{"LOCK l a 600000 SHARED", "[3000]"},
		{"LOCK l a 600000 TOKEN 2", "[4000]"},
		{"LOCK l a 600000", "[1000]"},
		{"LOCK l a 600000 SHARED", "[2000]"},
	} {
		log.Do(now, strings.Fields(step.command)...)
		now += 1000
		log = log.Restored()
		var ages []int64
		for _, holder := range resputil.Field(log.Do(now, "LOCKSCAN", "0", "FULL").Elems[1].Elems[0], "holders").Elems {
			ages = append(ages, resputil.Field(holder, "age").Int)
		}
		if fmt.Sprint(ages) != step.ages {
			t.Errorf("a second after %s the ages are %v, want %s", step.command, ages, step.ages)
		}
	}
}
