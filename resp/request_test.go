package resp

import (
	"slices"
	"strings"
	"testing"
)

func TestRedconTakesOnlyValidRequests(t *testing.T) {
	const get = "*2\r\n$3\r\nGET\r\n$1\r\nk\r\n"
	others := []string{
		"PING\r\n", "$4 PING\r\n", "*0\r\n", "*2\r\n$900\r\n",
		string(AppendCommand(nil, strings.Repeat("x", fuzzLimits.MaxBulk+1))),
		string(AppendCommand(nil, make([]string, fuzzLimits.MaxArgs+1)...)),
	}
	for _, n := range strings.Fields("-1 -2 -6 -999 -0 +1 01 9223372036854775806 9223372036854775807 -9223372036854775808 18446744073709551617") {
		others = append(others, "*"+n+"\r\n$1\r\nx\r\n", "*1\r\n$"+n+"\r\nx\r\n", "*2\r\n$1\r\nx\r\n$"+n+"\r\n\r\n")
	}
	for _, other := range others {
		input := []byte(get + get + other + get)
		var p pipeline
		requests, size := p.parse(input, &fuzzLimits, true)
		if requests != 2 || size != 2*len(get) || !slices.Equal(p.sizes, []int{2, 3, 1, 2, 3, 1}) {
			t.Errorf("before %.50q: %d requests in %d bytes, sizes %v", other, requests, size, p.sizes)
		}
		judgePlay(t, fuzzLimits, input)
		judgePlay(t, fuzzLimits, AppendCommand(nil, "AUTH", "p"), input)
	}
}
