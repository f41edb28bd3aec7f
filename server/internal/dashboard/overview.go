package dashboard

import (
	"encoding/json"
	"strconv"
	"strings"
	"time"

	"coordd/frontend/observe"
)

func clusterReport(r request) (any, error) {
	reply, err := r.do("CLUSTER", "STATUS")
	return json.RawMessage(reply.Str), err
}

// sample holds this node's counters. The browser derives rates from consecutive samples.
type sample struct {
	Time     int64               `json:"time"` // Unix ms
	Commands int64               `json:"commands"`
	Errors   int64               `json:"errors"`
	Clients  int64               `json:"clients"`
	Blocked  int64               `json:"blocked"`
	Keys     *int64              `json:"keys"`     // nil if a group cannot be counted
	OldKeys  bool                `json:"old-keys"` // some were counted in a copy
	Memory   int64               `json:"memory"`
	Latency  []observe.TimeCount `json:"latency"`
	DNS      map[string]uint64   `json:"dns,omitempty"` // replies by response code
}

func (cfg Config) stats(r request) (any, error) {
	reply, err := r.do("INFO", "stats", "clients", "memory", "keyspace")
	if err != nil {
		return nil, err
	}
	info := map[string]int64{}
	for line := range strings.SplitSeq(reply.Str, "\r\n") {
		name, value, _ := strings.Cut(line, ":")
		if counts, ok := strings.CutPrefix(value, "keys="); ok { // one line per database
			name = "keys"
			value, _, _ = strings.Cut(counts, ",")
		}
		if n, err := strconv.ParseInt(value, 10, 64); err == nil {
			info[name] += n
		}
	}
	replies := map[string]uint64{}
	if cfg.DNS != nil {
		cfg.DNS.Replies(func(code string, n uint64) { replies[code] = n })
	}
	result := sample{
		Time: time.Now().UnixMilli(), Commands: info["total_commands_processed"], Errors: info["total_error_replies"],
		Clients: max(0, info["connected_clients"]-cfg.Sessions.Active()), Blocked: info["blocked_clients"],
		Memory: info["used_memory"], Latency: cfg.Latency(), DNS: replies,
	}
	if copies := confirmGroups(r.Context(), cfg.Cluster); copies.useAll() { // INFO leaves out the groups that it cannot count
		result.Keys, result.OldKeys = new(info["keys"]), copies.served.Load()
	}
	return result, nil
}
