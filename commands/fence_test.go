package commands_test

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/commands/internal/enginetest"
	"coordd/resp"
	"coordd/store"
)

// Tokens of what was written never go down, whatever becomes of locks and keys,
// also after a restore; and FENCE refuses exactly what a naive model refuses.
func TestFenceModel(t *testing.T) {
	type held struct{ token, until int64 }
	rapid.Check(t, func(t *rapid.T) {
		log, now := enginetest.NewLog(t), int64(1_720_000_000_000)
		locks, seen, written, latest := map[string]held{}, map[string]int64{}, map[string]int64{}, map[string]int64{}
		granted := []int64{1, 30} // and tokens that were made up
		for range rapid.IntRange(1, 60).Draw(t, "steps") {
			now += rapid.SampledFrom([]int64{0, 1, 9, 30}).Draw(t, "ms")
			name := rapid.SampledFrom([]string{"a", "b"}).Draw(t, "name")
			owner := rapid.SampledFrom([]string{"x", "y"}).Draw(t, "owner")
			if locks[name].until <= now {
				delete(locks, name)
			}
			switch rapid.SampledFrom([]string{"fence", "fence", "fence", "lock", "lock", "unlock", "del", "flush", "swap", "restore"}).Draw(t, "what") {
			case "fence":
				token := rapid.SampledFrom(granted).Draw(t, "token")
				reply := log.Do(now, "FENCE", name, strconv.FormatInt(token, 10), "SET", "guarded:"+name, strconv.FormatInt(token, 10))
				newest, want := max(seen[name], locks[name].token), "OK"
				if token < newest {
					want = fmt.Sprintf("FENCED token %d is older than %d, the newest seen for '%s'", token, newest, name)
				} else if seen[name] == 0 && token != locks[name].token {
					want = fmt.Sprintf("FENCED token %d does not hold the lock '%s': it has expired or does not exist", token, name)
				} else if token != latest[name] {
					want = fmt.Sprintf("FENCED token %d was not granted for the lock '%s'", token, name)
				}
				if reply.Str != want {
					t.Fatalf("%q, want %q", reply.Str, want)
				}
				if want != "OK" {
					break
				}
				if token < max(written[name], latest[name]) {
					t.Fatalf("token %d has written after %d was written and %d granted", token, written[name], latest[name])
				}
				seen[name], written[name] = token, token
			case "lock":
				ttl := rapid.Int64Range(1, 40).Draw(t, "ttl")
				reply := log.Do(now, "LOCK", name, owner, strconv.FormatInt(ttl, 10))
				if reply.Int == 0 { // another has it
					break
				}
				if reply.Int != locks[name].token && seen[name] != 0 {
					seen[name] = max(seen[name], reply.Int)
				}
				locks[name], latest[name] = held{reply.Int, now + ttl}, reply.Int
				granted = append(granted, reply.Int)
			case "unlock":
				if log.Do(now, "UNLOCK", name, owner).Int == 1 {
					delete(locks, name)
				}
			case "del":
				log.Do(now, "DEL", name)
				delete(locks, name)
			case "flush":
				log.Do(now, "FLUSHALL")
				clear(locks)
			case "swap":
				log.Do(now, "SWAPDB", "0", "1")
				log.Do(now, "FLUSHDB") // what was in the other database is none of this model's
				clear(locks)
			case "restore":
				log = log.Restored()
			}
			if value := log.Do(now, "GET", "guarded:"+name).Str; value != "" && value != strconv.FormatInt(written[name], 10) {
				t.Fatalf("%q is written, want %d", value, written[name])
			}
		}
	})
}

// What FENCE carries out does and answers as it does alone, in the same state.
func TestFenceCarriesOut(t *testing.T) {
	table := commands.NewTable(commands.DataGroups()...)
	writes := slices.DeleteFunc(dataSpecs(table), func(s *core.Spec) bool {
		return s.Flags&core.Write == 0 || s.Flags&core.AllShards != 0 || s.Name == "fence"
	})
	rapid.Check(t, func(t *rapid.T) {
		alone, fenced := enginetest.NewLog(t), enginetest.NewLog(t)
		now := int64(1_720_000_000_000)
		for _, log := range []*enginetest.Log{alone, fenced} { // the fence itself is part of the state
			log.Do(now, "LOCK", "the fence", "me", "1")
			log.Do(now, "FENCE", "the fence", "1", "DEL", "nothing")
		}
		for range rapid.IntRange(1, 40).Draw(t, "commands") {
			now += rapid.SampledFrom([]int64{0, 1, 400}).Draw(t, "ms")
			spec := enginetest.OneOf(t, writes)
			args := drawArgs(t, table, spec)
			if spec.Flags&core.Blocking != 0 {
				if _, waits := commands.BlockTimeout(spec, args); waits {
					continue
				}
			}
			a := alone.Do(now, args...)
			b := fenced.Do(now, append([]string{"FENCE", "the fence", "1"}, args...)...)
			if x, y := string(a.Append(nil, resp.Wire)), string(b.Append(nil, resp.Wire)); x != y {
				t.Fatalf("%q answers %q, fenced %q", args, x, y)
			}
			if alone.Engine.Hash() != fenced.Engine.Hash() {
				t.Fatalf("%q leaves another state when it is fenced", args)
			}
		}
	})
}

// The keys are the name's and those of the command, wherever it has them.
func TestFenceKeys(t *testing.T) {
	table := commands.NewTable(commands.DataGroups()...)
	spec := table.Lookup("fence")
	for line, want := range map[string][]int{
		"FENCE n 1 SET a b":                          {1, 4},
		"FENCE n 1 MSET a 1 b 2":                     {1, 4, 6},
		"FENCE n 1 LMPOP 2 a b LEFT":                 {1, 5, 6},
		"FENCE n 1 XREADGROUP GROUP g c STREAMS s 0": {1, 8},
		"FENCE n 1 LMPOP x a b LEFT":                 {1},
		"FENCE n 1 GET a":                            {1},
		"FENCE n 1 FENCE a 1 SET b c":                {1},
		"FENCE n 1 NOSUCH a":                         {1},
		"FENCE n 1":                                  {1},
	} {
		if got := slices.Collect(spec.Keys.In(strings.Fields(line))); !slices.Equal(got, want) {
			t.Errorf("%s: %v, want %v", line, got, want)
		}
	}
}

// Nothing is kept for a lock that nobody has fenced with.
func TestFencesCostNothingUnused(t *testing.T) {
	log := enginetest.NewLog(t)
	for i := range 100 {
		log.Do(1, "LOCK", strconv.Itoa(i), "me", "10")
	}
	if n := log.Store.View(1).On(store.Fences).Len(); n != 0 {
		t.Errorf("%d names are kept", n)
	}
	log.Do(2, "FENCE", "7", "1000000", "SET", "k", "v") // of nobody who holds it
	if n := log.Store.View(2).On(store.Fences).Len(); n != 0 {
		t.Errorf("%d names are kept after a refusal", n)
	}
	log.Do(2, "FENCE", "7", "8", "SET", "k", "v")
	if n := log.Store.View(2).On(store.Fences).Len(); n != 1 {
		t.Errorf("%d names are kept, want 1", n)
	}
}
