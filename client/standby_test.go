package client_test

import (
	"context"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"coordd/client"
	"coordd/internal/testing/testwait"
)

func TestStandbyLogsInLikeItsClient(t *testing.T) {
	t.Parallel()
	c := start(t, 3)
	n := c.Leader(t)
	n.Do(t, "ACL", "SETUSER", "app", "on", ">secret", "~*", "+@all")
	for name, opt := range map[string]*redis.ClusterOptions{
		"password": {Username: "app", Password: "secret"},
		"provider": {CredentialsProvider: func() (string, string) { return "app", "secret" }},
		"provider with a context": {
			CredentialsProviderContext: func(context.Context) (string, string, error) { return "app", "secret", nil },
		},
	} {
		for _, other := range c.Nodes {
			other.Do(t, "GET", "k") // it has the user afterwards
		}
		opt.Addrs = []string{n.Addr}
		db := redis.NewClusterClient(opt)
		t.Cleanup(func() { db.Close() })
		testwait.Until(t, "the client to know the nodes", func() bool { return client.HasStandby(db) })
		standby := must[*client.Client](t)(client.StandbyOf(bounded(t), db))
		if user, err := standby.ACLWhoAmI(bounded(t)).Result(); user != "app" {
			t.Errorf("%s: the standby is %q (error: %v)", name, user, err)
		}
	}
}

// From go-redis 9.24, a client whose reload of the slots asks the frozen node waits for it. One in three does.
func TestStandbyKeepsTheLocksOfClusterClients(t *testing.T) {
	t.Parallel()
	ctx, c := bounded(t), start(t, 3)
	leader := c.Leader(t)
	var locks []*client.Lock
	for _, name := range "abcdefghijkl" {
		db := redis.NewClusterClient(&redis.ClusterOptions{Addrs: []string{leader.Addr}, ReadTimeout: time.Hour})
		t.Cleanup(func() { db.Close() })
		testwait.Until(t, "the client to know the nodes", func() bool { return client.HasStandby(db) })
		locks = append(locks, must[*client.Lock](t)(client.Acquire(ctx, db, string(name), client.LockConfig{TTL: 15 * time.Second})))
	}
	leader.Pause(t)
	time.Sleep(15 * time.Second) // a whole TTL, so only a renewal at the new leader keeps a lock
	for _, lock := range locks {
		if err := lock.Err(); err != nil {
			t.Error(err)
		}
	}
}
