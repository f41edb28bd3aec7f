package settings

import (
	"fmt"
	"strings"
	"testing"
)

func TestClusterPorts(t *testing.T) {
	const tls = " --tls-port 7443 --tls-cert-file c --tls-key-file k --tls-auth-clients no"
	for flags, want := range map[string]string{
		"--cluster-port 1" + tls:                                    "ports 1 0",
		"--cluster-port 1 --addr 127.0.0.1:0" + tls:                 "ports 1 1",
		"--cluster-port 1 --cluster-tls-port 2" + tls:               "ports 1 2",
		"--cluster-tls-port 2 --advertise-cluster-tls-port 3" + tls: "ports 0 3",
		"--cluster-port 6379":                                       "already the client port",
		"--cluster-port 16379":                                      "already the peer port",
		"--cluster-port 7443" + tls:                                 "already the TLS port",
		"--cluster-port 1 --cluster-tls-port 1" + tls:               "already the cluster port",
		"--cluster-tls-port 1":                                      "requires both a plain port and tls-port",
		"--advertise-cluster-port 1":                                "requires cluster-port",
	} {
		s, err := parseSettings(strings.Fields(flags))
		main, secure := s.AdvertisedClusterPorts()
		if got := fmt.Sprintf("ports %d %d, %v", main, secure, err); !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", flags, got, want)
		}
	}
}
