package queue_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"coordd/internal/features"
)

// Each item has its own count, although there are only two values.
func TestTriesOfEqualItemsAreExact(t *testing.T) {
	type job struct {
		value string
		tries int64
	}
	rapid.Check(t, func(t *rapid.T) {
		r := newRig(t)
		r.Engine.SetFeatureVersion(rapid.IntRange(features.V8, features.V9).Draw(t, "version"))
		var ready []job // from the front
		reserved := map[int64]job{}
		t.Repeat(map[string]func(*rapid.T){
			"push": func(t *rapid.T) {
				j := job{value: rapid.SampledFrom([]string{"a", "b"}).Draw(t, "value")}
				r.do("LPUSH q %s", j.value)
				ready = append(ready, j)
			},
			"reserve": func(t *rapid.T) {
				for _, got := range r.do("RESERVE q w PX 1000 COUNT %d", rapid.IntRange(1, 2).Draw(t, "count")).Elems {
					want := job{ready[0].value, ready[0].tries + 1}
					ready = ready[1:]
					if (job{got.Elems[1].Str, got.Elems[2].Int}) != want {
						t.Fatalf("got %s at try %d, want %v", got.Elems[1].Str, got.Elems[2].Int, want)
					}
					reserved[got.Elems[0].Int] = want
				}
			},
			"nack": func(t *rapid.T) {
				if len(reserved) == 0 {
					t.Skip("nothing is reserved, so rapid draws another action")
				}
				ticket := rapid.SampledFrom(slices.Sorted(maps.Keys(reserved))).Draw(t, "ticket")
				j := reserved[ticket]
				delete(reserved, ticket)
				option := rapid.SampledFrom([]string{"", "UNTRIED", "DELAY 1"}).Draw(t, "option")
				if option == "UNTRIED" {
					j.tries--
				}
				if rapid.Bool().Draw(t, "back") {
					option += " BACK"
					ready = append(ready, j)
				} else {
					ready = slices.Insert(ready, 0, j)
				}
				r.do("NACK q %d %s", ticket, option)
				r.now++
				r.do("DEL nothing")
			},
			"restore": func(*rapid.T) { r.Log = r.Restored() },
		})
	})
}

// drain fails every item of q until none is left, and counts the deliveries by item and try.
func (r *rig) drain(maxTries int) map[string]int {
	deliveries := map[string]int{}
	for {
		got := r.do("RESERVE q w PX 1000 MAXTRIES %d", maxTries).Elems
		if got == nil {
			return deliveries
		}
		deliveries[fmt.Sprint(got[1].Str, got[2].Int)]++
		r.do("NACK q %d BACK", got[0].Int)
	}
}

func TestOtherCommandsCostNoItemItsTries(t *testing.T) {
	for _, shift := range []string{"LLEN q", "RPOP q", "LREM q 1 other", "RPUSH q other other", "LINSERT q BEFORE x other", "LTRIM q 0 -3"} {
		r := newRig(t)
		r.Engine.SetFeatureVersion(features.V8) // the last that goes by the text
		const equal = 200                       // more than version 6 can tell apart
		r.do("LPUSH q %s other other other", strings.Repeat("x ", equal))
		for range equal {
			r.do("NACK q %d BACK", r.do("RESERVE q w PX 1000").Elems[0].Int)
		}
		r.do("%s", shift)
		got := r.drain(3)
		expect(t, shift, []int{got["x1"], got["x2"], got["x3"]}, "[0 200 200]")
	}
}

func TestTriesSurviveTheUpgradeToVersion7(t *testing.T) {
	r := newRig(t)
	r.Engine.SetFeatureVersion(features.V6)
	r.do("LPUSH q returned delayed reserved")
	got := r.do("RESERVE q w PX 1000 COUNT 3").Elems
	r.do("NACK q %d", got[0].Elems[0].Int)
	r.do("NACK q %d DELAY 500", got[1].Elems[0].Int)
	r.Engine.SetFeatureVersion(features.V7)
	expect(t, "ages", r.column("age", "RESERVEDSCAN q", "FULL"), "[-1 -1]")
	r.pass(1000)
	expect(t, "deliveries", r.drain(2), "map[delayed2:1 reserved2:1 returned2:1]")
}

// A worker with four slots dies whenever it starts a poison item. It follows the protocol of the packages.
func TestOnlyPoisonItemsAreDeadLetteredByConcurrentWorkers(t *testing.T) {
	for maxTries := 1; maxTries <= 5; maxTries++ {
		r := newRig(t)
		r.do("LPUSH q a poison b c d e poison f g")
		for range 100 {
			var together, alone [][2]string
			for range 4 {
				if got := r.do("RESERVE q w PX 100 MAXTRIES %d CONCURRENT BACK", maxTries).Elems; got != nil && got[3].Int == 1 {
					alone = append(alone, [2]string{fmt.Sprint(got[0].Int), got[1].Str})
				} else if got != nil {
					together = append(together, [2]string{fmt.Sprint(got[0].Int), got[1].Str})
				}
			}
			alive := !slices.ContainsFunc(together, func(item [2]string) bool { return item[1] == "poison" })
			for i, item := range slices.Concat(together, alone) {
				if alive && i >= len(together) {
					r.do("EXTEND q %s ALONE 100", item[0])
					alive = item[1] != "poison"
				}
				if alive {
					r.do("ACK q %s", item[0])
				}
			}
			r.now += 100
		}
		expect(t, fmt.Sprint("MAXTRIES ", maxTries), r.column("item", "DEADSCAN q", ""), "[poison poison]")
		expect(t, "ready", r.do("LLEN q").Int, "0")
	}
}

func TestOneCrashIsolatesNoItem(t *testing.T) {
	for maxTries := 1; maxTries <= 3; maxTries++ {
		r := newRig(t)
		r.do("LPUSH q a")
		r.do("RESERVE q w PX 100 MAXTRIES %d CONCURRENT", maxTries)
		r.pass(100)
		expect(t, fmt.Sprint("MAXTRIES ", maxTries), r.do("RESERVE q w PX 100 MAXTRIES %d CONCURRENT", maxTries).Elems[3].Int, "0")
	}
}

func TestOnlyRepeatedTimeoutsIsolateAnItemAndSendItBack(t *testing.T) {
	r := newRig(t)
	r.do("LPUSH q first second")
	var got []string
	for range 7 {
		item := r.do("RESERVE q w PX 100 CONCURRENT BACK").Elems
		got = append(got, fmt.Sprint(item[1].Str, ":", item[3].Int))
		r.now += 100
	}
	expect(t, "deliveries", got, "[first:0 first:0 second:0 second:0 first:0 second:0 first:1]")
}
