package acl

import (
	"strconv"
	"sync"
	"testing"

	"coordd/commands/core"
)

// Logins, changes, judging and refusals at the same time; for the race detector.
// In the end everybody goes by what was decided last.
func TestEverythingAtOnce(t *testing.T) {
	r := newRig(t)
	clients := []*core.Client{}
	for i := range 8 {
		clients = append(clients, r.client(strconv.Itoa(i)))
	}
	r.users.cfg.Clients = func() []*core.Client { return clients }
	r.users.cfg.Find = func(id int64) *core.Client { return clients[id%8] }
	r.users.cfg.Refresh = func() {}
	const rounds = 200
	get := r.Table.Lookup("get")
	var all sync.WaitGroup
	for _, c := range clients {
		all.Go(func() {
			for range rounds {
				r.users.Login(c, "eve", "x", "AUTH")
				if j := c.Judge(); j != nil {
					if why, ok := j.Judge(get, []string{"GET", "k"}); !ok {
						r.users.Denied(c, false, j.Name(), why)
					}
				}
				r.users.Enter(c)
				r.users.Login(c, "eve", "x", "AUTH")
			}
		})
	}
	all.Go(func() {
		for i := range rounds {
			r.users.Adopt(Decided{Index: uint64(i + 1), Users: map[string]string{"eve": "on nopass ~k" + strconv.Itoa(i) + " +get"}})
		}
	})
	all.Go(func() {
		for range rounds {
			r.users.Stats()
			r.users.log.show(r.Now(), 10)
			r.users.list(nil, nil)
		}
	})
	all.Wait()
	last := r.users.find("eve").Authorizer()
	for _, c := range clients {
		if c.State().User == "eve" && c.Judge() != core.Judge(last) {
			t.Errorf("client %d goes by %v", c.ID(), c.Judge().Rules())
		}
	}
}
