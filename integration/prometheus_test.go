package integration

import (
	"encoding/json"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"coordd/integration/internal/rig"
	"coordd/internal/testing/short"
	"coordd/internal/testing/testrig/cluster"
)

func promtool(t *testing.T, stdin string, args ...string) {
	t.Helper()
	spec := cluster.Spec{Name: "promtool", Path: cluster.Require(t, "promtool", "prometheus"), Args: args, Dir: "../deploy/prometheus"}
	if out, diag, code, err := cluster.Run(spec, stdin, time.Minute); err != nil || code != 0 {
		t.Errorf("promtool %v: exit status %d, %v\n%s%s", args, code, err, out, diag)
	}
}

func TestPrometheusAlertRules(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	promtool(t, "", "check", "config", "prometheus.yml")
	promtool(t, "", "test", "rules", "alerts_test.yml")
}

// shippedQueries returns the Grafana queries, the alert expressions without their
// thresholds, and each metric that an alert names.
func shippedQueries(t *testing.T) (queries []string) {
	rules := rig.ReadFile(t, "deploy/prometheus/alerts.yml")
	for _, m := range regexp.MustCompile(`expr: (.*) (?:>|==) [\d.]+\n`).FindAllStringSubmatch(rules, -1) {
		queries = append(queries, m[1])
	}
	if len(queries) != strings.Count(rules, "- alert:") {
		t.Fatal("every alert expression must be one line that ends with its threshold")
	}
	var dashboard struct {
		Panels []struct{ Targets []struct{ Expr string } }
	}
	if err := json.Unmarshal([]byte(rig.ReadFile(t, "deploy/grafana/coordd.json")), &dashboard); err != nil || len(dashboard.Panels) == 0 {
		t.Fatalf("no Grafana panels: %v", err)
	}
	variables := strings.NewReplacer("$job", "test/cluster", "$__rate_interval", "1m")
	for _, panel := range dashboard.Panels {
		for _, target := range panel.Targets {
			queries = append(queries, variables.Replace(target.Expr))
		}
	}
	return append(queries, regexp.MustCompile(`coordd_\w+`).FindAllString(rules, -1)...)
}

// startPrometheus scrapes the targets. Its result fails unless a query yields a number.
func startPrometheus(t *testing.T, targets []string) (hasData func(query string) error) {
	dir := t.TempDir()
	config := "scrape_configs: [{job_name: test/cluster, scrape_interval: 500ms, static_configs: [{targets: ['" + strings.Join(targets, "', '") + "']}]}]"
	if err := os.WriteFile(filepath.Join(dir, "config.yml"), []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}
	return runPrometheus(t, dir, "config.yml")
}

// runPrometheus is startPrometheus for a configuration file in dir.
func runPrometheus(t *testing.T, dir, config string) (hasData func(query string) error) {
	addr := fmt.Sprint("127.0.0.1:", cluster.FreePorts(t, 1))
	cluster.Spawn(t, cluster.Spec{
		Name: "prometheus", Path: cluster.Require(t, "prometheus", "prometheus"), Dir: dir,
		Args: []string{"--config.file=" + config, "--storage.tsdb.path=data", "--web.listen-address=" + addr, "--scrape.discovery-reload-interval=100ms"},
	}, filepath.Join(dir, "log"))
	return func(query string) error {
		_, err := fetchPage(nil, "http://"+addr+"/api/v1/query?query="+url.QueryEscape("("+query+") < Inf"), 200, `"value":`) // drops NaN
		return err
	}
}

func TestPrometheusQueriesHaveData(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	c := rig.NewTLS(t, 3, "--maxmemory", "1gb", "--backup-interval", "1s", "--dns-addr", "127.0.0.1:0", "--metrics-queues", "*", "--metrics-pools", "*")
	var targets []string
	for _, n := range c.Nodes {
		targets = append(targets, enableHTTPPort(t, n))
		n.Args = append(n.Args, "--backup-dir", n.Dir+"-backups")
	}
	c.StartAll(t)
	hasData := startPrometheus(t, targets)
	leader := c.Leader(t)
	client := c.Others(leader)[0].Dial(t)
	await := func(queries ...string) {
		for _, query := range queries {
			cluster.Poll(t, time.Minute, query, func() error {
				// Rates need traffic. Failures show as missing data.
				_, _ = client.Do("SET", "k", "v")
				_, _ = client.Do("INCR", "k") // an error reply
				_, _ = client.Do("POOLDRAIN", "web", "a")
				_, _ = client.Do("RESERVE", "jobs", "w", "PX", "1")
				return hasData(query)
			})
		}
	}
	await(shippedQueries(t)...)

	docs := rig.ReadFile(t, "docs/reference/METRICS.md")
	for _, target := range targets {
		page := awaitHTTPPage(t, nil, "http://"+target+"/metrics", 200, "coordd_serving 1")
		promtool(t, page, "check", "metrics")
		for _, m := range regexp.MustCompile(`# TYPE coordd_(\w+)`).FindAllStringSubmatch(page, -1) {
			if !strings.Contains(docs, "`"+m[1]+"`") {
				t.Errorf("docs/reference/METRICS.md does not list %s", m[1])
			}
		}
	}

	leader.Kill(t)
	await("up == 0", fmt.Sprintf("coordd_raft_follower_up{peer_addr=%q} == 0", leader.PeerAddr),
		"coordd_raft_leader_changes_total > 0", "coordd_raft_elections_total > 0", "coordd_quorum_at_risk == 1")
}
