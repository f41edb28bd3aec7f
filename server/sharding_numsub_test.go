package server_test

import (
	"fmt"
	"testing"

	"coordd/internal/testwait"
	"coordd/server/servertest"
	"coordd/store"
)

func TestScriptAcrossGroupsCountsSubscribers(t *testing.T) {
	t.Parallel()
	node := servertest.Start(t, servertest.WithSetting("groups", "2"))
	ctx, db := t.Context(), cacheClient(t, node.Addr())
	testwait.Until(t, "feature version 4", func() bool { return node.Server().Node().Raft().FeatureVersion() >= store.FeatureV4 })
	subscriber := db.Subscribe(ctx, "c[1]")
	defer subscriber.Close()
	must(t, subscriber.PSubscribe(ctx, "c*", "*]"))
	testwait.Until(t, "the subscriptions", func() bool { return db.Publish(ctx, "c[1]", "m").Val() == 3 })
	keys := []string{keyIn(1, 2, "k"), keyIn(2, 2, "k")}
	for script, want := range map[string]string{
		"return redis.call('pubsub','numsub','c[1]')":                                   "[c[1] 1]",
		"return {redis.call('publish','c[1]','m'), redis.call('pubsub','numsub','c2')}": "[3 [c2 0]]",
	} {
		if got, err := db.Eval(ctx, script, keys).Result(); fmt.Sprint(got) != want {
			t.Errorf("%s: got %v, %v, want %s", script, got, err, want)
		}
	}
	wantRefusal(t, db.Eval(ctx, "return redis.call('pubsub','numpat')", keys).Err(), "concerns all groups")
	if n := db.PubSubNumPat(ctx).Val(); n != 2 {
		t.Errorf("%d patterns afterwards", n)
	}
}
