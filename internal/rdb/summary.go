package rdb

import (
	"fmt"
	"slices"
	"strings"
)

// SummaryField is the aux field in which coordd stores a Summary as JSON. Redis logs
// fields that start with % when it loads the file.
const SummaryField = "%coordd-export"

// Summary describes a file that coordd exported.
type Summary struct {
	Version   int      `json:"rdb_version"`
	Keys      int64    `json:"keys"`
	Functions int64    `json:"function_libraries"`
	Requeued  int64    `json:"requeued_items"`
	Omitted   Findings `json:"omitted,omitempty"`
}

// An export reports these, but they are no Losses. An RDB file of Redis has no users or scripts either, and
// an active time is a statistic.
const (
	omittedActiveTimes = "active times of stream consumers (targets from redis-7.2 on keep them)"
	OmittedUsers       = "ACL users and passwords"
	OmittedScripts     = "scripts cached by SCRIPT LOAD"
)

// AcceptLossesOption is the option of REPLCONF with which a client accepts the Losses of an export.
const AcceptLossesOption = "rdb-skip-unsupported"

// Losses returns an error that lists the data which the file lacks or has changed, or nil if there is none.
func (s *Summary) Losses() error {
	var lost []string
	for _, f := range s.Omitted {
		if f.Reason != OmittedUsers && f.Reason != OmittedScripts && f.Reason != omittedActiveTimes {
			lost = append(lost, f.String())
		}
	}
	if lost == nil {
		return nil
	}
	return fmt.Errorf("an RDB file would lose data; use coordd backup, which keeps everything, "+
		"or accept the loss with coordd export --skip-unsupported. It cannot hold: %s", strings.Join(lost, "; "))
}

// Merge adds the summary of a part of the file.
func (s *Summary) Merge(part Summary) {
	s.Version = max(s.Version, part.Version)
	s.Keys += part.Keys
	s.Functions += part.Functions
	s.Requeued += part.Requeued
	for _, f := range part.Omitted {
		s.Omitted.add(f.Reason, f.Count, f.Examples...)
	}
}

// KeyLabel names a key in a Finding.
func KeyLabel(db int, key string) string {
	if db == 0 {
		return fmt.Sprintf("%.100q", key)
	}
	return fmt.Sprintf("%.100q (db %d)", key, db)
}

const maxFindings, maxExamples = 100, 5

// Finding counts the keys or libraries to which one reason applies.
type Finding struct {
	Reason   string   `json:"reason"`
	Count    int64    `json:"count"`
	Examples []string `json:"examples,omitempty"`
}

// Findings has one Finding for each reason.
type Findings []Finding

// Add counts one occurrence. The example may be empty.
func (all *Findings) Add(reason, example string) { all.add(reason, 1, example) }

// Merge counts the occurrences in other.
func (all *Findings) Merge(other Findings) {
	for _, f := range other {
		all.add(f.Reason, f.Count, f.Examples...)
	}
}

func (all *Findings) add(reason string, count int64, examples ...string) {
	if len(*all) >= maxFindings {
		reason = "other reasons"
	}
	i := slices.IndexFunc(*all, func(f Finding) bool { return f.Reason == reason })
	if i < 0 {
		i, *all = len(*all), append(*all, Finding{Reason: reason})
	}
	f := &(*all)[i]
	f.Count += count
	for _, example := range examples {
		if example != "" && len(f.Examples) < maxExamples {
			f.Examples = append(f.Examples, example)
		}
	}
}

// String describes the finding in one line.
func (f Finding) String() string {
	if len(f.Examples) == 0 && f.Count > 1 {
		return fmt.Sprintf("%s (%d)", f.Reason, f.Count)
	}
	if len(f.Examples) == 0 {
		return f.Reason
	}
	line := f.Reason + ": " + strings.Join(f.Examples, ", ")
	if more := f.Count - int64(len(f.Examples)); more > 0 {
		line += fmt.Sprintf(" and %d more", more)
	}
	return line
}
