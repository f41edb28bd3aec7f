package migrate

import (
	"errors"

	"coordd/internal/rdb"
)

const maxAuxFields = 100

// Report says what an import did or, from Check, would do.
type Report struct {
	Keys      int64             `json:"keys"`
	Functions int64             `json:"function_libraries"`
	Expired   int64             `json:"expired"`
	Skipped   int64             `json:"skipped"`            // keys and libraries that exist or are unsupported
	Problems  rdb.Findings      `json:"problems,omitempty"` // these stop the import
	Warnings  rdb.Findings      `json:"warnings,omitempty"`
	Aux       map[string]string `json:"-"` // the file's properties, such as redis-ver

	libraries librarySet // those counted in Functions
}

// Sum combines the reports of a Redis Cluster's shards, which all have the same function
// libraries. It ignores nil reports.
func Sum(reports []*Report) *Report {
	total := &Report{}
	for _, r := range reports {
		if r != nil {
			total.Keys += r.Keys
			total.Functions = max(total.Functions, r.Functions)
			total.Expired += r.Expired
			total.Skipped += r.Skipped
			total.Problems.Merge(r.Problems)
			total.Warnings.Merge(r.Warnings)
		}
	}
	return total
}

func (r *Report) err() error {
	if len(r.Problems) == 0 {
		return nil
	}
	text := "the data cannot be imported:"
	for _, p := range r.Problems {
		text += "\n  " + p.String()
	}
	return errors.New(text)
}
