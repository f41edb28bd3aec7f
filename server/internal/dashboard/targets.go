package dashboard

import (
	"bufio"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"coordd/commands/core"
	"coordd/internal/resputil"
	"coordd/resp"
	"coordd/server/internal/hostport"
	"coordd/server/internal/httpd"
)

const (
	// maxTargets bounds the pools and the targets of one answer.
	maxTargets = 100_000
	// poolsAtOnce share one pipeline, whose replies may have pipelineBytes.
	poolsAtOnce, pipelineBytes = 256, 32 << 20
)

// target is a member of a pool.
type target struct{ pool, member, weight, state, health string }

// targetGroup is an element of Prometheus's HTTP service discovery format.
type targetGroup struct {
	Targets [1]string `json:"targets"`
	Labels  struct {
		Health  string `json:"__meta_coordd_health"`
		Member  string `json:"__meta_coordd_member"`
		Pool    string `json:"__meta_coordd_pool"`
		Service string `json:"__meta_coordd_service"`
		State   string `json:"__meta_coordd_state"`
		Weight  string `json:"__meta_coordd_weight"`
	} `json:"labels"`
}

var (
	errTooManyTargets = fmt.Errorf("ERR more than %d pools or targets: select fewer with pool or match", maxTargets)
	globSyntax        = regexp.MustCompile(`[\\*?[]`)
)

// serveTargets lists the members of pools for Prometheus. That drops every target which an answer
// omits, so any failure fails the request. Requests take turns, which bounds their memory.
func (cfg Config) serveTargets(turn chan struct{}, w http.ResponseWriter, r *http.Request) {
	select {
	case turn <- struct{}{}:
		defer func() { <-turn }()
	case <-r.Context().Done():
		return
	}
	result, err := run(cfg.targets, request{Request: r, sessions: cfg.Sessions})
	if err != nil {
		writeError(w, r, err)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	out := bufio.NewWriter(w) // its errors mean that the client has gone
	_ = out.WriteByte('[')
	for i, t := range result.([]target) {
		if i > 0 {
			_ = out.WriteByte(',')
		}
		address, _ := hostport.Parse(t.member)
		g := targetGroup{Targets: [1]string{address.String()}}
		l := &g.Labels
		l.Member, l.Pool, l.Service, l.State, l.Weight = t.member, t.pool, strings.TrimPrefix(t.pool, cfg.PoolPrefix), t.state, t.weight
		l.Health = t.health
		text, _ := json.Marshal(&g) // it has only strings
		_, _ = out.Write(text)
	}
	_, _ = out.WriteString("]\n")
	_ = out.Flush()
}

func (cfg Config) targets(r request) (any, error) {
	r.session.RequireLeader() // the replica of a restarted node may be empty
	pools, err := cfg.selectPools(r)
	if err != nil {
		return nil, err
	}
	targets := make([]target, 0, len(pools))
	for some := range slices.Chunk(pools, poolsAtOnce) {
		cmds := make([]resp.Command, len(some))
		for i, pool := range some {
			cmds[i].Args = []string{"PICKINFO", pool}
		}
		infos, err := r.session.DoAll(cmds, pipelineBytes)
		if err != nil {
			return nil, err
		}
		for i, info := range infos {
			if info.IsError() {
				return nil, fmt.Errorf("%s (pool %s)", info.Str, display(some[i]))
			}
			if targets = appendTargets(targets, some[i], info); len(targets) > maxTargets {
				return nil, errTooManyTargets
			}
		}
	}
	return targets, nil
}

// appendTargets adds the members that are addresses. It copies them, so that the replies can be freed.
func appendTargets(targets []target, pool string, info resp.Reply) []target {
	for member := range slices.Chunk(info.Elems, 2) {
		if _, ok := hostport.Parse(member[0].Str); ok {
			weight, state := resputil.Field(member[1], "weight").Digits(), resputil.Field(member[1], "state").Str
			targets = append(targets, target{pool, strings.Clone(member[0].Str), strings.Clone(weight), strings.Clone(state), healthByMark(member[1])})
		}
	}
	return targets
}

// healthByMark tells a mark also under a drain.
func healthByMark(member resp.Reply) string {
	if resputil.Field(member, "up-in").Int != 0 {
		return "down"
	}
	return "up"
}

// selectPools returns the keys that the parameters pool and match select, in order.
func (cfg Config) selectPools(r request) ([]string, error) {
	params, err := url.ParseQuery(r.URL.RawQuery)
	if err != nil {
		return nil, fmt.Errorf("ERR %w", err)
	}
	for name := range params {
		if name != "pool" && name != "match" && name != "db" {
			return nil, fmt.Errorf("ERR unknown parameter %q: use pool, match or db", name)
		}
	}
	pools, patterns := params["pool"], params["match"]
	if len(pools)+len(patterns) == 0 {
		patterns = []string{globSyntax.ReplaceAllString(cfg.PoolPrefix, `\$0`) + "*"}
	}
	for _, pattern := range patterns {
		for _, kind := range []string{"set", "zset"} {
			if pools, err = cfg.appendReadable(r, pools, pattern, kind); err != nil {
				return nil, err
			}
		}
	}
	slices.Sort(pools)
	return slices.Compact(pools), nil
}

// appendReadable adds the matching keys of a type that the user may read. POOLSCAN would miss
// pools that nobody picks from.
func (cfg Config) appendReadable(r request, keys []string, pattern, kind string) ([]string, error) {
	user, read := httpd.Client(r.Request).Judge(), cfg.Table.Lookup("pickinfo")
	for cursor := "0"; ; {
		reply, err := r.do("SCAN", cursor, "MATCH", pattern, "TYPE", kind, "COUNT", strconv.Itoa(maxPageSize))
		if err != nil {
			return nil, err
		}
		for _, key := range reply.Elems[1].Elems {
			if user != nil { // asking first keeps the other keys out of ACL LOG
				if why, ok := user.Judge(read, []string{read.Name, key.Str}); !ok && why.Reason == core.DeniedKey {
					continue
				}
			}
			keys = append(keys, key.Str)
		}
		if len(keys) > maxTargets {
			return nil, errTooManyTargets
		}
		if cursor = reply.Elems[0].Str; cursor == "0" {
			return keys, nil
		}
	}
}
