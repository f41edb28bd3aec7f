package status

import (
	"fmt"
	"log/slog"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"coordd/commands"
	"coordd/server/internal/metrics"
	"coordd/store"
)

func TestCountersSkipReplayAndRestartAtReset(t *testing.T) {
	var served uint64
	c := Counters{Started: time.UnixMilli(100)}
	c.Stats = func() []Stat {
		count := func() uint64 { return served }
		return []Stat{
			{Info: "total_commands_processed", Metric: "commands", Value: count},
			{Info: "keys", Metric: "keys", Value: c.Expired.Load},
			{Info: "members", Metric: "members", Labels: []string{"a", "b"}, Value: c.ExpiredMembers.Load},
			{Info: "level", Metric: "level", Gauge: true, Value: count},
			{Metric: "hidden", Value: count},
		}
	}
	c.Others = []Stat{{Info: "backups", Section: "Persistence", Value: func() uint64 { return served }}}
	apply := func(now int64) {
		served++
		c.CountExpired(&commands.Effects{Now: now, Touched: []store.Touch{{Expired: true}, {ExpiredMembers: 3}, {}}})
	}
	apply(99)
	apply(100)
	c.Reset()
	apply(101)
	registry, page := metrics.New("v", slog.Default()), httptest.NewRecorder()
	registry.Add(c.Collect)
	registry.ServeHTTP(page, httptest.NewRequest("GET", "/metrics", nil))
	for _, want := range []string{"commands 3", "keys 2", `members{a="b"} 6`, "hidden 3", "keys counter", "level gauge"} {
		if !strings.Contains(page.Body.String(), "coordd_"+want+"\n") {
			t.Errorf("the metrics lack %q", want)
		}
	}
	want := "[{total_commands_processed 1} {keys 1} {members 3} {level 3}] [{backups 3}] 1"
	if got := fmt.Sprint(c.Info("Stats"), c.Info("Persistence"), c.Traffic().Commands); got != want {
		t.Errorf("since the reset: %s, want %s", got, want)
	}
}
