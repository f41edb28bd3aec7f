package migrate

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

const (
	maxFindings  = 100
	maxExamples  = 5
	maxAuxFields = 100
)

// Report says what an import did or, from Check, would do.
type Report struct {
	Keys      int64             `json:"keys"`
	Functions int64             `json:"function_libraries"`
	Expired   int64             `json:"expired"`
	Skipped   int64             `json:"skipped"`            // keys and libraries that exist or are unsupported
	Problems  Findings          `json:"problems,omitempty"` // these stop the import
	Warnings  Findings          `json:"warnings,omitempty"`
	Aux       map[string]string `json:"-"` // the file's properties, such as redis-ver
}

// Finding counts the keys or libraries to which one reason applies.
type Finding struct {
	Reason   string   `json:"reason"`
	Count    int64    `json:"count"`
	Examples []string `json:"examples,omitempty"`
}

// Findings has one Finding for each reason.
type Findings []Finding

func (all *Findings) add(reason, example string) {
	if len(*all) >= maxFindings {
		reason = "other reasons"
	}
	i := slices.IndexFunc(*all, func(f Finding) bool { return f.Reason == reason })
	if i < 0 {
		i, *all = len(*all), append(*all, Finding{Reason: reason})
	}
	f := &(*all)[i]
	f.Count++
	if example != "" && len(f.Examples) < maxExamples {
		f.Examples = append(f.Examples, example)
	}
}

// String describes the finding in one line.
func (f Finding) String() string {
	if len(f.Examples) == 0 {
		return f.Reason
	}
	line := f.Reason + ": " + strings.Join(f.Examples, ", ")
	if more := f.Count - int64(len(f.Examples)); more > 0 {
		line += fmt.Sprintf(" and %d more", more)
	}
	return line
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
