package commands_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"coordd/commands/core"
	"coordd/commands/internal/datatype/geospatial"
	"coordd/commands/internal/handler"
)

func TestKeyPositions(t *testing.T) {
	for _, c := range []struct {
		keys core.Keys
		args string
		want []int
	}{
		{core.Keys{}, "ping", nil},
		{core.OneKey, "get a", []int{1}},
		{core.TwoKeys, "rename a b", []int{1, 2}},
		{core.AllKeys, "mget a b c", []int{1, 2, 3}},
		{core.Keys{First: 1, Last: -1, Step: 2}, "mset a 1 b 2", []int{1, 3}},
		{core.Keys{First: 1, Last: -2, Step: 1}, "blpop a b 0", []int{1, 2}},
		{core.Keys{First: 2, Last: 2, Step: 1}, "object encoding a", []int{2}},
		{core.Keys{Find: handler.CountedKeys(1)}, "sintercard 2 a b LIMIT 1", []int{2, 3}},
		{core.Keys{Find: handler.CountedKeys(1)}, "sintercard x a b", nil},
		{core.Keys{First: 5, Last: 5, Step: 1}, "short a", nil},
		{core.Keys{Find: geospatial.RadiusKeys}, "georadius g 1 2 3 km STORE", []int{1}},
		{core.Keys{Find: geospatial.RadiusKeys}, "georadius g 1 2 3 km STOREDIST a store b", []int{1, 9, 7}},
		{core.Keys{Find: geospatial.RadiusKeys}, "georadius g 1 2 3 km STORE STORE g", []int{1, 7}},
		{core.Keys{Find: geospatial.RadiusByMemberKeys}, "georadiusbymember g m 3 km STORE STOREDIST a", []int{1, 6, 7}},
		{core.Keys{Find: geospatial.RadiusByMemberKeys}, "georadiusbymember g m 3 km STORE a STORE b", []int{1, 6, 8}}, // b is written
	} {
		if got := slices.Collect(c.keys.In(strings.Fields(c.args))); fmt.Sprint(got) != fmt.Sprint(c.want) {
			t.Errorf("%s: %v, want %v", c.args, got, c.want)
		}
	}
	for range core.AllKeys.In([]string{"mget", "a", "b"}) {
		break // a loop may stop early, which yield must honour
	}
}
