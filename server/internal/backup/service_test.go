package backup

import (
	"errors"
	"testing"
	"time"

	"coordd/frontend/admin"
)

func TestStatsFollowTheNewestBackup(t *testing.T) {
	var s Service
	first, second := time.Unix(1, 0), time.Unix(2, 0)
	s.record(first, nil)
	s.record(second, errors.New("disk full"))
	s.found(first)
	if got, want := s.Stats(), (admin.Backups{LastSuccess: first, LastFailed: true, Completed: 1, Failed: 1}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
	s.found(second) // taken by another node
	if got, want := s.Stats(), (admin.Backups{LastSuccess: second, Completed: 1, Failed: 1}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
