package client_test

import (
	"strings"
	"testing"
	"time"

	"coordd/client"
	"coordd/internal/testing/short"
)

func TestQueueSchedule(t *testing.T) {
	short.Keep(t)
	t.Parallel()
	ctx, db := bounded(t), connect(t, start(t, 1).Nodes[0])
	q := client.NewQueue(db, "jobs", client.QueueConfig{})
	for name, cfg := range map[string]client.ScheduleConfig{"Delay": {Delay: time.Hour}, "At": {At: time.Now().Add(time.Hour)}} {
		id, err := q.Schedule(ctx, "never", cfg)
		info, _ := db.Do(ctx, "QUEUEINFO", "jobs").Val().(map[any]any)
		if due, _ := info["next-ms"].(int64); err != nil || due < 3_500_000 || due > 3_600_001 {
			t.Fatalf("%s: %v, due in %d ms", name, err, due)
		}
		for _, want := range []bool{true, false} {
			if existed, err := q.Unschedule(ctx, id); existed != want || err != nil {
				t.Errorf("%s: Unschedule returned %v, %v", name, existed, err)
			}
		}
	}
	if id, err := q.Schedule(ctx, "tick", client.ScheduleConfig{Every: 10 * time.Millisecond, ID: "ticker"}); id != "ticker" || err != nil {
		t.Fatal(id, err)
	}
	for range 3 {
		if got, err := db.BRPop(ctx, within, "jobs").Result(); err != nil || got[1] != "tick" {
			t.Fatal(got, err)
		}
	}
	for want, cfg := range map[string]client.ScheduleConfig{"both Delay and At": {Delay: 1, At: time.Now()}, "negative": {Every: -1}} {
		if _, err := q.Schedule(ctx, "bad", cfg); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: %v", cfg, err)
		}
	}
}
