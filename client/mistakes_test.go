package client_test

import (
	"context"
	"net/http"
	"reflect"
	"strings"
	"testing"
	"time"

	"coordd/client"
)

// requireUnits sets each duration of a configuration to a bare 30.
func requireUnits[Config any](t *testing.T, valid Config, use func(Config) error) {
	t.Helper()
	for field := range reflect.TypeFor[Config]().Fields() {
		if field.Type != reflect.TypeFor[time.Duration]() || field.Name == "Delay" { // a computed delay may be that short
			continue
		}
		cfg := valid
		reflect.ValueOf(&cfg).Elem().FieldByIndex(field.Index).SetInt(30)
		if err := use(cfg); err == nil || !strings.Contains(err.Error(), field.Name) {
			t.Errorf("%T.%s: %v", cfg, field.Name, err)
		}
	}
}

func errorOf[T any](_ T, err error) error { return err }

func TestADurationWithoutAUnitIsRefused(t *testing.T) {
	t.Parallel()
	node := start(t, 1).Nodes[0]
	ctx, db := bounded(t), connect(t, node)
	pool, queue := client.NewPool(db, "web"), client.NewQueue(db, "jobs", client.QueueConfig{})
	requireUnits(t, client.DialConfig{}, func(c client.DialConfig) error { return errorOf(client.Dial(ctx, []string{node.Addr}, c)) })
	requireUnits(t, client.LockConfig{}, func(c client.LockConfig) error { return errorOf(client.Acquire(ctx, db, "a", c)) })
	requireUnits(t, client.LockConfig{}, func(c client.LockConfig) error { return errorOf(client.TryAcquire(ctx, db, "b", c)) })
	requireUnits(t, client.ElectionConfig{}, func(c client.ElectionConfig) error { return errorOf(client.NewElection(db, "c", c).Campaign(ctx)) })
	requireUnits(t, client.ElectionConfig{}, func(c client.ElectionConfig) error { return client.NewElection(db, "c", c).Run(ctx, nil) })
	requireUnits(t, client.LeaseConfig{}, func(c client.LeaseConfig) error { return errorOf(client.Grant(ctx, db, c)) })
	requireUnits(t, client.ScheduleConfig{}, func(c client.ScheduleConfig) error { return errorOf(queue.Schedule(ctx, "a", c)) })
	requireUnits(t, client.QueueLimits{Rate: 1}, func(l client.QueueLimits) error { return queue.SetLimits(ctx, l) })
	requireUnits(t, client.MemberConfig{}, func(c client.MemberConfig) error { return errorOf(pool.Register(ctx, "a", c)) })
	requireUnits(t, client.HealthCheck{Func: context.Cause}, func(c client.HealthCheck) error {
		return errorOf(pool.Register(ctx, "a", client.MemberConfig{Check: &c}))
	})
	requireUnits(t, client.QueueConfig{}, func(c client.QueueConfig) error {
		return client.NewQueue(db, "jobs", c).Work(ctx, 1, func(context.Context, client.Item) error { return nil })
	})
	requireUnits(t, client.TransportConfig{}, func(c client.TransportConfig) error {
		return errorOf((&http.Client{Transport: client.NewTransport(pool, c)}).Get("http://web/"))
	})
}

func TestARepeatingScheduleIsDeclaredOnce(t *testing.T) {
	t.Parallel()
	ctx := bounded(t)
	queue := client.NewQueue(connect(t, start(t, 1).Nodes[0]), "jobs", client.QueueConfig{})
	declare := func(item string, cfg client.ScheduleConfig) string {
		return must[string](t)(queue.Schedule(ctx, item, cfg))
	}
	ids := map[string]bool{}
	for day := range int64(2) {
		ids[declare("b", client.ScheduleConfig{At: time.Unix(4e9+86400*day, 0), Every: 24 * time.Hour})] = true
		for _, cfg := range []client.ScheduleConfig{{Cron: "@daily"}, {Cron: "@hourly"}, {Cron: "@daily", TZ: "Asia/Tokyo"}, {Every: time.Hour}} {
			ids[declare("é", cfg)], ids[declare("b", cfg)] = true, true
		}
		ids[declare("once", client.ScheduleConfig{Delay: time.Hour})] = true
	}
	// The other packages derive these too.
	if len(ids) != 11 || !ids["90e85fcf99f2cfdc2b55"] || !ids["17621bb3410a0aaab2bd"] {
		t.Errorf("got %v", ids)
	}
}
