package integration

import (
	"fmt"
	"os"
	"strconv"
	"testing"
	"time"

	"coordd/commands"
	"coordd/commands/transcript"
	"coordd/integration/internal/differ"
	"coordd/integration/internal/rig"
	"coordd/internal/testing/short"
	"coordd/internal/testing/testrig/cluster"
)

// The short form of the differential test has the same sequences each time, so that
// it tells of what was changed; the long one (make differ) has 100,000 new ones.
const (
	differSeed      = 1
	differSequences = 2000
)

// differBatch is how many sequences are sent at once.
const differBatch = 16

// differShown is how many mismatches are shrunk and shown, one of each look.
const differShown = 12

// Random sequences of commands get the same replies from coordd and from a
// real redis-server, and leave the same keys behind.
func TestSameAsRedis(t *testing.T) {
	short.Skip(t)
	total := numberSetting(t, "COORDD_DIFFER_SEQUENCES", differSequences)
	splitDiffer(t, total, total/10, compareSequences) // a sequence takes three times as long on six groups
}

// splitDiffer runs total cases, numbered from COORDD_DIFFER_FIRST: the last sharded of them on six
// groups, and the others on one. COORDD_DIFFER_GROUPS gives all to one layout.
func splitDiffer(t *testing.T, total, sharded uint64, compare func(t *testing.T, groups int, seed, first, count uint64)) {
	seed, first := numberSetting(t, "COORDD_DIFFER_SEED", differSeed), numberSetting(t, "COORDD_DIFFER_FIRST", 0)
	run := func(groups, first, count uint64) {
		if count > 0 {
			t.Run(fmt.Sprint(groups, " groups"), func(t *testing.T) { compare(t, int(groups), seed, first, count) })
		}
	}
	if groups := numberSetting(t, "COORDD_DIFFER_GROUPS", 0); groups != 0 {
		run(groups, first, total)
		return
	}
	run(1, first, total-sharded)
	run(rig.ManyGroups, first+total-sharded, sharded)
}

func compareSequences(t *testing.T, groups int, seed, first, sequences uint64) {
	generator, err := differ.NewGenerator(commands.DataGroups())
	if err != nil {
		t.Fatal(err)
	}
	pair := dialPair(t, groups)
	t.Logf("compared with Redis %s", transcript.RedisVersion())
	began, shown := time.Now(), map[string]int{}
	for at := first; at < first+sequences; {
		var batch []differ.Sequence
		for ; len(batch) < differBatch && at < first+sequences; at++ {
			batch = append(batch, generator.Sequence(seed, at))
		}
		found, err := pair.Run(batch)
		if err != nil {
			t.Fatalf("COORDD_DIFFER_GROUPS=%d COORDD_DIFFER_SEED=%d, in the sequences before %d: %v", groups, seed, at, err)
		}
		for _, m := range found {
			shown[m.Signature()]++
			if shown[m.Signature()] > 1 || len(shown) > differShown {
				continue
			}
			small, err := pair.Shrink(m)
			t.Errorf("COORDD_DIFFER_GROUPS=%d COORDD_DIFFER_SEED=%d, in the %d sequences before %d:\n%s", groups, seed, len(batch), at, small)
			if err != nil {
				t.Fatalf("a server went away while the sequence was shrunk: %v", err)
			}
		}
	}
	took := time.Since(began)
	t.Logf("COORDD_DIFFER_SEED=%d: %d sequences, %.0f a second", seed, sequences, float64(sequences)/took.Seconds())
	for signature, times := range shown {
		t.Logf("%6d times %s", times, signature)
	}
}

// dialPair starts both servers and connects to them.
func dialPair(t *testing.T, groups int) *differ.Pair {
	t.Helper()
	coordd := rig.StartGroups(t, 1, groups).Nodes[0]
	redis, _ := cluster.SpawnRedis(t, "--client-output-buffer-limit", "normal 1gb 0 0") // a runaway reply must not take the machine with it
	pair, err := differ.Dial(redis, coordd.Addr)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(pair.Close)
	pair.Sharded = groups > 1
	return pair
}

func numberSetting(t *testing.T, name string, value uint64) uint64 {
	t.Helper()
	if text := os.Getenv(name); text != "" {
		var err error
		if value, err = strconv.ParseUint(text, 10, 64); err != nil {
			t.Fatalf("%s: %v", name, err)
		}
	}
	return value
}
