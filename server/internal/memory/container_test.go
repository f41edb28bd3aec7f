package memory

import (
	"math"
	"strings"
	"testing"
)

func TestContainerWarning(t *testing.T) {
	for _, c := range []struct {
		container, maxMemory int64
		want                 string
	}{
		{math.MaxInt64, 0, ""},
		{256 << 20, 64 << 20, ""},
		{math.MaxInt64, 1 << 40, ""},
		{256 << 20, 64<<20 + 1, "too large, so clients can get the node killed at its container's limit of 256 MB; set maxmemory to 64mb"},
		{64 << 20, 1 << 20, "raise the limit"},
		{256 << 20, 0, "256 MB; set maxmemory to 64mb"},
		{4 << 30, 0, "set maxmemory to 1600mb"},
		{64 << 20, 0, "raise the limit"},
	} {
		if got := ContainerWarning(c.container, c.maxMemory); !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%+v: %q", c, got)
		}
	}
}
