package main

import (
	"net"
	"testing"
)

func TestLocalHTTPPortsAvoidTakenOnes(t *testing.T) {
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	port := taken.Addr().(*net.TCPAddr).Port
	o := localOptions{nodes: 2, port: port + 1, httpPort: port}
	seen := map[string]bool{"": true, taken.Addr().String(): true, o.layout()[0].clientAddr: true, o.layout()[1].clientAddr: true}
	for range 2 { // clusters that start at the same time
		nodes := o.layout()
		release, err := o.assignHTTPPorts(nodes)
		if err != nil {
			t.Fatal(err)
		}
		defer release()
		for _, n := range nodes {
			if seen[n.httpAddr] {
				t.Errorf("%s got %q", n.name, n.httpAddr)
			}
			seen[n.httpAddr] = true
		}
	}
	o.httpPort = 65535
	if _, err := o.assignHTTPPorts(o.layout()); err == nil {
		t.Error("two nodes shared the last port")
	}
}
