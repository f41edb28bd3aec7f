package bitmaps_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"coordd/commands/internal/enginetest"
	"coordd/internal/testing/redistest"
	"coordd/resp"
)

// Offsets cluster around the boundaries of the store's 1 KiB pages.
func TestLongStringEditsMatchRedis(t *testing.T) {
	redis, err := resp.Dial(t.Context(), redistest.Start(t, redistest.Redis8))
	if err != nil {
		t.Fatal(err)
	}
	defer redis.Close()
	l, rng := enginetest.NewLog(t), rand.New(rand.NewPCG(1, 2))
	templates := []string{
		"SETRANGE k $byte abcdefg", "APPEND k xyz", "SETBIT k $bit 1", "GETBIT k $bit", "STRLEN k", "GET k",
		"BITFIELD k INCRBY i64 $bit -7 GET u33 $bit SET u13 $bit 4097 OVERFLOW FAIL INCRBY u2 $bit 9 GET i64 $bit",
		"BITFIELD_RO k GET i64 $bit", "GETRANGE k $byte $byte", "BITCOUNT k $bit $bit BIT",
		"BITPOS k 1 $bit $bit BIT", "BITPOS k 0 $byte",
	}
	for step := range 1000 {
		args := strings.Fields(templates[rng.IntN(len(templates))])
		for i, arg := range args {
			switch bit := 8192*(5+rng.IntN(1+step/100)) - 64 + rng.IntN(128); arg {
			case "$bit":
				args[i] = fmt.Sprint(bit)
			case "$byte":
				args[i] = fmt.Sprint(bit / 8)
			}
		}
		want, err := redis.Do(args...)
		if got := l.Do(1, args...); err != nil || fmt.Sprint(got) != fmt.Sprint(want) {
			t.Fatalf("step %d, %v: got %.40v, want %.40v (%v)", step, args, got, want, err)
		}
	}
}
