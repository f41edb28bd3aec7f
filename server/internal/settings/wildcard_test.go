package settings

import (
	"strings"
	"testing"
)

func TestSingleNodeOnWildcardAddress(t *testing.T) {
	for line, local := range map[string]bool{
		"--addr 0.0.0.0:7000": true, "--addr [::]:7000": true, "--bind 0.0.0.0 --port 7000": true, "--addr :7000 --bootstrap-expect 1": true,
		"--addr :7000 --peer-addr 127.0.0.1:17000": true, "--addr :7000 --advertise 127.0.0.1:7000": false,
	} {
		s := mustParse(t, strings.Fields(line))
		if s.PeerAddr != "127.0.0.1:17000" || s.Advertise != "127.0.0.1:7000" || s.AdvertiseLocal != local {
			t.Errorf("%s: peer-addr %s, advertise %s, local %v", line, s.PeerAddr, s.Advertise, s.AdvertiseLocal)
		}
	}
}
