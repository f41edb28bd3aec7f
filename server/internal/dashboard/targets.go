package dashboard

import (
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"coordd/commands"
	"coordd/internal/resputil"
	"coordd/server/internal/hostport"
	"coordd/server/internal/httpd"
)

// maxTargets bounds the pools and the targets of one answer.
const maxTargets = 100_000

// targetGroup is an element of Prometheus's HTTP service discovery format.
type targetGroup struct {
	Targets [1]string         `json:"targets"`
	Labels  map[string]string `json:"labels"`
}

var (
	errTooManyTargets = fmt.Errorf("ERR more than %d pools or targets: select fewer with pool or match", maxTargets)
	globSyntax        = regexp.MustCompile(`[\\*?[]`)
)

// targets lists the members of pools for Prometheus. That drops every target which an answer
// omits, so any failure fails the request.
func (cfg Config) targets(r request) (any, error) {
	r.session.RequireLeader() // the replica of a restarted node may be empty
	pools, err := cfg.selectPools(r)
	if err != nil {
		return nil, err
	}
	groups := []targetGroup{}
	for _, pool := range pools {
		info, err := r.do("PICKINFO", pool)
		if err != nil {
			return nil, fmt.Errorf("%w (pool %s)", err, display(pool))
		}
		for member := range slices.Chunk(info.Elems, 2) {
			address, ok := hostport.Parse(member[0].Str)
			if !ok {
				continue
			}
			if len(groups) == maxTargets {
				return nil, errTooManyTargets
			}
			groups = append(groups, targetGroup{[1]string{address.String()}, map[string]string{
				"__meta_coordd_pool":    pool,
				"__meta_coordd_service": strings.TrimPrefix(pool, cfg.PoolPrefix),
				"__meta_coordd_member":  member[0].Str,
				"__meta_coordd_weight":  resputil.Field(member[1], "weight").Digits(),
				"__meta_coordd_state":   resputil.Field(member[1], "state").Str,
			}})
		}
	}
	return groups, nil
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
				if why, ok := user.Judge(read, []string{read.Name, key.Str}); !ok && why.Reason == commands.DeniedKey {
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
