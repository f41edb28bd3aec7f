package hostport

import (
	"strings"
	"testing"

	"coordd/commands/state/queries"
)

func TestParse(t *testing.T) {
	for member, want := range map[string]string{
		"10.0.0.1:80": "10.0.0.1:80", "10.0.0.1": "10.0.0.1", "[::ffff:10.0.0.1]:80": "10.0.0.1:80",
		"[FD00::1]:80": "[fd00::1]:80", "fd00::1": "[fd00::1]", "[fd00::1]": "[fd00::1]",
		"Web-1.Example.:80": "web-1.example:80", "web_1": "web_1", "3f2a9c:80": "3f2a9c:80",
		"http://a/b": "a:80", "https://u:p@[::1]/": "[::1]:443", "grpc://a:9": "a:9", "grpc://a": "a",

		"": "", ".": "", ":80": "", "a:0": "", "a:65536": "", "a:http": "", "a b": "", "a..b": "", "-a": "", "a\n": "", "\u212a": "",
		"10.0.0.256:80": "", "42": "", "[fe80::1%eth0]:80": "", "unix:///run/a": "", "http://[": "", `{"a":1}`: "",
		strings.Repeat("a", 64): "", strings.Repeat("a.", 127) + "a": "", "http://a/" + strings.Repeat("b", queries.MaxAddressLen): "",
	} {
		if a, ok := Parse(member); ok != (want != "") || ok && a.String() != want {
			t.Errorf("%q: got %q, %v, want %q", member, a, ok, want)
		}
	}
}
