package offline

import (
	"bytes"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/internal/features"
	"coordd/ring"
	"coordd/server/internal/backup"
)

// backupOf returns a backup that was taken an hour ago, after some commands.
func backupOf(t *testing.T, version int, lines ...string) io.Reader {
	e := newEngine(1, 1).Engine
	e.SetFeatureVersion(version)
	var cmds [][]byte
	for _, line := range lines {
		cmds = append(cmds, core.EncodeCommand(nil, 0, strings.Fields(line)))
	}
	e.Apply(1, time.Now().Add(-time.Hour).UnixMilli(), cmds)
	header := backup.Header{FeatureVersion: version, Groups: []backup.Group{{ID: 1, Index: 1, Slots: backup.Slots(ring.New(1), 1)}}}
	var file bytes.Buffer
	if err := backup.Write(&file, header, nil, func(w io.Writer) error {
		_, err := e.Freeze().WriteTo(w)
		return err
	}); err != nil {
		t.Fatal(err)
	}
	return &file
}

func TestRestoreCountsOverdueSchedules(t *testing.T) {
	past := fmt.Sprint("SCHEDULE q a AT ", time.Now().Add(-time.Minute).UnixMilli())
	for _, version := range []int{features.V3, features.V8, features.V9} {
		file := backupOf(t, version, past, "SCHEDULE q a DELAY 60000 EVERY 60000", "SCHEDULE q a DELAY 7200000", "LPUSH q a b", "LPUSH plain a")
		restored, err := Restore(t.TempDir(), "bolt", file)
		if err != nil || !slices.Equal(restored.Queues, []RestoredQueue{{Name: "q", Ready: 2, Overdue: 2}}) {
			t.Errorf("feature version %d: %+v, %v", version, restored, err)
		}
	}
}

func TestABackupThatCannotBePausedIsRefused(t *testing.T) {
	_, err := RestorePaused(t.TempDir(), "bolt", backupOf(t, features.V7, "SCHEDULE q a DELAY 1"))
	if err == nil || !strings.Contains(err.Error(), "cannot pause queues") {
		t.Errorf("got %v", err)
	}
}

// A backup keeps its feature version, and version 8 would refuse the reason and pause nothing.
func TestPauseHasAReasonOnlyWhereItIsAccepted(t *testing.T) {
	for _, test := range []struct {
		version  int
		isPaused bool
		want     []string
	}{
		{features.V8, false, []string{"QUEUEPAUSE", "mail"}},
		{features.V9, false, []string{"QUEUEPAUSE", "mail", "REASON", restorePauseReason}},
		{features.V9, true, []string{"QUEUEPAUSE", "mail"}},
	} {
		cmds, err := pauseAll([]commands.QueueSummary{{DB: 3, Name: "mail", Paused: test.isPaused}}, test.version)
		if want := core.EncodeCommand(nil, 3, test.want); err != nil || len(cmds) != 1 || !bytes.Equal(cmds[0], want) {
			t.Errorf("version %d, paused %v: got %q (error: %v), want %q", test.version, test.isPaused, cmds, err, want)
		}
	}
}
