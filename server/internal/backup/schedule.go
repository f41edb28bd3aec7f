package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"coordd/internal/atomicfile"
	"coordd/internal/wait"
)

const (
	timeLayout = "20060102T150405.000Z"
	extension  = ".backup"

	pollInterval = time.Minute      // longest wait before a retry or another look at the directory
	abandonedAge = 10 * time.Minute // after which another node's lock or unchanged partial file is ignored
)

// Schedule writes periodic backups to a directory. The files' names are its only state, so it
// survives restarts, and nodes that share the directory share the schedule.
type Schedule struct {
	Dir      string
	Interval time.Duration
	Keep     int
	Cluster  string // ID; files of other clusters are ignored
	Log      *slog.Logger

	Write func(io.Writer) error            // produces a backup
	Done  func(began time.Time, err error) // reports an attempt
	Found func(began time.Time)            // reports the newest backup in Dir

	lockedOut time.Time // since when another node has held the lock, or zero
}

// Run follows the schedule until ctx ends.
func (s *Schedule) Run(ctx context.Context) {
	for {
		pause, err := s.step()
		if err != nil && ctx.Err() == nil {
			pause = min(s.Interval, pollInterval)
			s.Log.Error("scheduled backup failed", "dir", s.Dir, "error", err, "retry_in", pause)
			s.Done(time.Time{}, err)
		}
		if !wait.Sleep(ctx, min(pause, pollInterval)) || ctx.Err() != nil {
			return
		}
	}
}

// step takes a backup if one is due, and returns how long to wait.
func (s *Schedule) step() (wait time.Duration, err error) {
	if err := os.MkdirAll(s.Dir, 0o700); err != nil {
		return 0, err
	}
	dir, err := os.Open(s.Dir)
	if err != nil {
		return 0, err
	}
	defer dir.Close() // releases the lock
	mayWrite := s.lock(dir)
	names, err := dir.Readdirnames(0)
	if err != nil {
		return 0, err
	}
	now := time.Now()
	earlier := s.backups(names, now.Add(min(s.Interval, clockTolerance)))
	if len(earlier) > 0 {
		s.Found(earlier[0])
		if wait := earlier[0].Add(s.Interval).Sub(now); wait > 0 {
			s.lockedOut = time.Time{}
			return wait, nil
		}
	}
	if !mayWrite {
		return min(s.Interval, time.Second), nil
	}
	s.removePartials(names) // first, since they may fill the disk
	path := filepath.Join(s.Dir, s.name(now))
	if err := WriteFile(path, s.Write); err != nil {
		return 0, err
	}
	s.Log.Info("scheduled backup complete", "file", path, "duration", time.Since(now).Round(time.Millisecond))
	for _, old := range earlier[min(len(earlier), s.Keep-1):] {
		s.remove(s.name(old))
	}
	s.Done(now, nil)
	return s.Interval - time.Since(now), nil
}

// lock reports whether this node should write. The lock only avoids duplicate backups, so a
// file system without locks or a frozen holder does not stop the schedule.
func (s *Schedule) lock(dir *os.File) bool {
	if err := unix.Flock(int(dir.Fd()), unix.LOCK_EX|unix.LOCK_NB); !errors.Is(err, unix.EWOULDBLOCK) {
		s.lockedOut = time.Time{}
		return true
	}
	if s.lockedOut.IsZero() {
		s.lockedOut = time.Now()
	}
	return time.Since(s.lockedOut) > abandonedAge
}

func (s *Schedule) prefix() string { return fmt.Sprintf("coordd-%.12s-", s.Cluster) }

func (s *Schedule) name(began time.Time) string {
	return s.prefix() + began.UTC().Format(timeLayout) + extension
}

func (s *Schedule) parse(name string) (began time.Time, ok bool) {
	began, err := time.Parse(timeLayout, strings.TrimSuffix(strings.TrimPrefix(name, s.prefix()), extension))
	return began, err == nil && name == s.name(began)
}

// backups returns the times of this cluster's backups, newest first. Those after limit come
// from a wrong clock, and must neither postpone nor displace real ones.
func (s *Schedule) backups(names []string, limit time.Time) (times []time.Time) {
	for _, name := range names {
		if began, ok := s.parse(name); ok && !began.After(limit) {
			times = append(times, began)
		}
	}
	slices.SortFunc(times, func(a, b time.Time) int { return b.Compare(a) })
	return times
}

// removePartials deletes what crashed nodes of this cluster left.
func (s *Schedule) removePartials(names []string) {
	for _, name := range names {
		final, _, partial := strings.Cut(strings.TrimPrefix(name, "."), atomicfile.TempInfix)
		if _, ours := s.parse(final); !partial || !ours {
			continue
		}
		if info, err := os.Stat(filepath.Join(s.Dir, name)); err == nil && time.Since(info.ModTime()) > abandonedAge {
			s.remove(name)
		}
	}
}

func (s *Schedule) remove(name string) {
	if err := os.Remove(filepath.Join(s.Dir, name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		s.Log.Warn("cannot delete an old backup", "error", err)
	}
}
