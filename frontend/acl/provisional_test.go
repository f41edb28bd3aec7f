package acl

import (
	"testing"
	"time"

	"coordd/commands/core"
)

func TestProvisionalLoginsOfClosedConnectionsAreDropped(t *testing.T) {
	confirmed := false
	p := provisionalLogins{confirmed: func(time.Time) bool { return confirmed }}
	open := core.NewClient(core.ClientConfig{})
	p.add(open, credential{})
	for range 1000 {
		c := core.NewClient(core.ClientConfig{})
		p.add(c, credential{})
		c.End()
	}
	if len(p.logins) > 2 || p.logins[open] == nil {
		t.Errorf("%d logins are kept during an outage; that of the open connection is %v", len(p.logins), p.logins[open])
	}
	confirmed = true
	p.add(open, credential{})
	if len(p.logins) > 0 {
		t.Errorf("%d logins are kept after it", len(p.logins))
	}
}
