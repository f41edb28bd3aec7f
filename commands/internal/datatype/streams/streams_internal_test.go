package streams

import (
	"fmt"
	"reflect"
	"strings"
	"testing"

	"coordd/internal/features"
)

func TestParseXRead(t *testing.T) {
	for line, want := range map[string]xreadOptions{
		"xread streams a 0":                      {keys: []string{"a"}, ids: []string{"0"}},
		"XREAD COUNT 3 STREAMS a b $ 1-1":        {count: 3, keys: []string{"a", "b"}, ids: []string{"$", "1-1"}},
		"XREAD COUNT -3 STREAMS a 0":             {keys: []string{"a"}, ids: []string{"0"}},
		"XREAD BLOCK 0 STREAMS a $":              {blocks: true, keys: []string{"a"}, ids: []string{"$"}},
		"XREAD BLOCK 7 block 250 STREAMS a $":    {blocks: true, blockMillis: 250, keys: []string{"a"}, ids: []string{"$"}},
		"XREADGROUP GROUP g c STREAMS STREAMS >": {group: "g", consumer: "c", keys: []string{"STREAMS"}, ids: []string{">"}},
		"XREADGROUP NOACK BLOCK 5 COUNT 2 GROUP STREAMS c STREAMS a >": {
			group: "STREAMS", consumer: "c", noAck: true, count: 2, blocks: true, blockMillis: 5, keys: []string{"a"}, ids: []string{">"}},
	} {
		got, refusal := parseXRead(strings.Fields(line), 1000, features.Latest)
		if refusal.IsError() || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: got %+v, %s, want %+v", line, got, refusal.Str, want)
		}
	}
	const most = 1<<63 - 1
	for _, c := range []struct {
		wait    int64
		refused bool
	}{{most - 1000, false}, {most - 999, true}} {
		_, refusal := parseXRead([]string{"XREAD", "BLOCK", fmt.Sprint(c.wait), "STREAMS", "a", "0"}, 1000, features.Latest)
		if refusal.IsError() != c.refused {
			t.Errorf("to wait %d ms: %q", c.wait, refusal.Str)
		}
	}
}
