package sets_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"coordd/commands/errs"
	"coordd/commands/internal/datatype/sets"
	"coordd/commands/internal/enginetest"
)

// A command that names one large set again and again is refused before it begins.
func TestSetsThatAreNamedTooOften(t *testing.T) {
	e := enginetest.NewEngine()
	const members, times = 1024, sets.MaxCombined/1024 + 1
	set, zset := "SADD s", "ZADD z"
	for i := range members {
		set += fmt.Sprint(" ", i)
		zset += fmt.Sprint(" 1 ", i)
	}
	enginetest.Apply(e, 1, set, zset, "SADD d kept")
	refused := "-" + errs.ManyCombined.Str + "\r\n"
	s, z, absent := strings.Repeat(" s", times), strings.Repeat(" z", times), strings.Repeat(" n", times)
	for _, command := range []string{
		"SUNIONSTORE d" + s, "SINTERSTORE d" + s, "SDIFFSTORE d" + s, "SDIFFSTORE d s" + absent, "SUNION" + s,
		fmt.Sprint("SINTERCARD ", times, s), fmt.Sprint("ZUNIONSTORE d ", times, z), fmt.Sprint("ZINTERSTORE d ", times, z),
		fmt.Sprint("ZDIFFSTORE d ", times+1, " z", absent), fmt.Sprint("ZUNION ", times, s),
	} {
		if got := enginetest.Apply(e, 2, command, "SMEMBERS d"); got[0] != refused || !strings.Contains(got[1], "kept") {
			t.Errorf("%.30s answers %.80q, and leaves %.80q", command, got[0], got[1])
		}
	}
	if got := enginetest.Apply(e, 3, "SUNIONSTORE d"+strings.Repeat(" s", 100)); got[0] != ":1024\r\n" {
		t.Errorf("named a hundred times: %.80q", got[0])
	}
}

// To take a HyperLogLog along again changes nothing, and costs nothing.
func TestSketchesAreMergedOnce(t *testing.T) {
	e := enginetest.NewEngine()
	const times = 1_000_000 // half a minute and more, one by one
	enginetest.Apply(e, 1, "PFADD h a b c", "PFDEBUG TODENSE h")
	enginetest.RequireCPUTime(t, 15*time.Second, func() {
		got := enginetest.Apply(e, 2, "PFMERGE d"+strings.Repeat(" h", times), "PFCOUNT"+strings.Repeat(" h", times), "PFCOUNT d")
		if got[0] != "+OK\r\n" || got[1] != ":3\r\n" || got[2] != ":3\r\n" {
			t.Errorf("%q", got)
		}
	})
}
