package transport

import (
	"errors"
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
)

func TestCloseEndsIdleInboundConnections(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		trans := New(Config{Logger: hclog.NewNullLogger()})
		ours, theirs := net.Pipe()
		defer theirs.Close()
		if err := errors.Join(trans.Accept(ours), theirs.SetDeadline(time.Now().Add(time.Hour))); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		trans.Close()
		if _, err := theirs.Read(make([]byte, 1)); err != io.EOF {
			t.Errorf("got %v, want EOF", err)
		}
	})
}
