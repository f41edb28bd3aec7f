package dashboard

import (
	"encoding/json"
	"errors"

	"coordd/internal/health"
	"coordd/resp"
)

type locatedKey struct {
	Name string `json:"name"`
	health.Location
}

// locateKeys is coordd cluster locate. The parameter keys is a line of arguments, as in redis-cli.
func locateKeys(r request) (any, error) {
	reply, err := r.do("CLUSTER", "STATUS")
	if err != nil {
		return nil, err
	}
	var report health.Report
	if err := json.Unmarshal([]byte(reply.Str), &report); err != nil {
		return nil, err
	}
	keys, err := resp.SplitArgs(r.FormValue("keys"))
	if err != nil {
		return nil, errors.New(`ERR unbalanced quotes: write keys as in redis-cli, such as "a b" or "it's"`)
	}
	locations, err := report.Locate(keys)
	if err != nil {
		return nil, err
	}
	located := make([]locatedKey, len(keys))
	for i, key := range keys {
		located[i] = locatedKey{display(key), locations[i]}
	}
	return map[string]any{"keys": located, "summary": locations.Summary()}, nil
}
