package settings

import (
	"fmt"
	"strings"
	"testing"
)

func TestSentinelPorts(t *testing.T) {
	const tls = " --tls-port 7443 --tls-cert-file c --tls-key-file k --tls-auth-clients no"
	for flags, want := range map[string]string{
		"--sentinel-port 1" + tls:                                     "ports 1 0",
		"--sentinel-port 1 --addr 127.0.0.1:0" + tls:                  "ports 1 1",
		"--sentinel-tls-port 2 --advertise-sentinel-tls-port 3" + tls: "ports 0 3",
		"--sentinel-port 6379":                                        "already the client port",
		"--sentinel-port 1 --cluster-port 1":                          "already the cluster port",
		"--sentinel-port 1 --http-addr 127.0.0.1:1":                   "already a client address",
		"--sentinel-tls-port 1":                                       "with only one of them, use sentinel-port",
		"--advertise-sentinel-port 1":                                 "requires sentinel-port",
	} {
		s, err := parseSettings(strings.Fields(flags))
		main, secure := s.AdvertisedSentinelPorts()
		if got := fmt.Sprintf("ports %d %d, %v", main, secure, err); !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", flags, got, want)
		}
	}
}
