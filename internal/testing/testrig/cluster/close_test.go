package cluster

import (
	"io"
	"net"
	"testing"
	"time"
)

func TestCloseEndsAConnectionWhoseDescriptorIsShared(t *testing.T) {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	check(err)
	defer ln.Close()
	client, err := Dial(ln.Addr().String())
	check(err)
	server, err := ln.Accept()
	check(err)
	defer server.Close()
	inherited, err := client.nc.(*net.TCPConn).File()
	check(err)
	defer inherited.Close()

	check(client.Close())
	check(server.SetReadDeadline(time.Now().Add(OpTimeout)))
	if _, err := server.Read(make([]byte, 1)); err != io.EOF {
		t.Errorf("the server read %v, want EOF", err)
	}
}
