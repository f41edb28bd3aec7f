package migrate

import (
	"strings"
	"testing"
)

func TestImportOfNewerVersions(t *testing.T) {
	const (
		plain = "\x00\x01k\x01v"
		end   = "\xff\x00\x00\x00\x00\x00\x00\x00\x00"
	)
	cluster := startCoordd(t, "")
	for _, c := range []struct{ known, newer, version, unsettled, name string }{
		{"REDIS0015", "REDIS0017", "version 17", "\x21\x03odd\x01", "type 33"},
		{"VALKEY080", "VALKEY081", "version 81", "\x17\x03odd\x01", "type 23"},
	} {
		cluster.run("FLUSHALL")
		for _, skip := range []bool{false, true} {
			_, err := cluster.importFile([]byte(c.newer+plain+c.unsettled+end), Options{SkipUnsupported: skip})
			expectText(t, err, c.version, c.name, `"odd"`)
			cluster.expect("DBSIZE", "0")
		}
		file := c.newer + plain + end
		expectText(t, must(Check(t.Context(), cluster.Dial, strings.NewReader(file), Options{})).Warnings, c.version)
		expectText(t, must(cluster.importFile([]byte(file), Options{})).Warnings, c.version)
		cluster.expect("GET k", "v")
		if report := must(cluster.importFile([]byte(c.known+plain+end), Options{Replace: true})); report.Warnings != nil {
			t.Errorf("%s: warnings %v", c.known, report.Warnings)
		}
	}
}
