package settings

import (
	"math"
	"strconv"
	"time"
)

const (
	defaultBackupInterval = time.Hour
	defaultBackupKeep     = 24
)

// Backups configures scheduled backups.
type Backups struct {
	Dir      string // "": off
	Interval time.Duration
	Keep     int
}

// LacksDir reports whether a schedule is configured without a directory.
func (b Backups) LacksDir() bool {
	return b.Dir == "" && (b.Interval != defaultBackupInterval || b.Keep != defaultBackupKeep)
}

func (s *Settings) backupRows() []setting {
	b := &s.Backups
	return []setting{
		{"backup-dir", "", "DIR", "", text(&b.Dir),
			"Directory for scheduled backups of the whole cluster, created if missing. Nodes that share it take one backup between " +
				"them. Default: no scheduled backups."},
		{"backup-interval", "", "DURATION", defaultBackupInterval.String(), duration(&b.Interval, 100*time.Millisecond, 365*24*time.Hour),
			"Time between scheduled backups, counted from the newest one in backup-dir, so a restart does not postpone the next."},
		{"backup-keep", "", "N", strconv.Itoa(defaultBackupKeep), integer(&b.Keep, 1, math.MaxInt32),
			"Number of this cluster's scheduled backups to keep in backup-dir. Older ones are deleted after each successful backup."},
	}
}
