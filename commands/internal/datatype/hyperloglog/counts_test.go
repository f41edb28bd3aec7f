package hyperloglog_test

import (
	"fmt"
	"runtime"
	"strings"
	"testing"

	"coordd/commands/internal/enginetest"
	"coordd/store/hll"
)

func TestCountFollowsEveryChange(t *testing.T) {
	changes := []string{
		"PFADD k a# b# c#", "PFMERGE k other", "COPY other k REPLACE", "SETRANGE k 4000 #", "SETBIT k 4001# 1", "BITFIELD k INCRBY u8 8000 1",
		"BITOP OR k k other", "SWAPDB 0 1", "DEL k",
	}
	for _, elements := range []int{10, 20_000} { // sparse and dense
		for _, change := range changes {
			log := enginetest.NewLog(t)
			for _, key := range []string{"k", "other"} {
				args := []string{"PFADD", key}
				for i := range elements {
					args = append(args, fmt.Sprint(key, i))
				}
				log.Do(1, args...)
			}
			for round := range 10 {
				log.Do(1, "PFCOUNT", "k")
				log.Do(1, "PFADD", "other", fmt.Sprint(round))
				log.Do(1, strings.Fields(strings.ReplaceAll(change, "#", fmt.Sprint(round)))...)
				runtime.GC() // so that the old value's address is used again
				want, err := uint64(0), error(nil)
				if value := log.Do(1, "GET", "k").Str; hll.Is(value) {
					want, err = hll.Count(value)
				}
				if got := log.Do(1, "PFCOUNT", "k"); err != nil && !got.IsError() || err == nil && uint64(got.Int) != want {
					t.Fatalf("%s on %d elements: counted %d, want %d", change, elements, got.Int, want)
				}
			}
		}
	}
}
