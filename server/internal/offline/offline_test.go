package offline

import (
	"bytes"
	"io"
	"maps"
	"testing"
	"time"

	"coordd/commands/core"
	"coordd/frontend/acl"
	"coordd/raftfsm"
	"coordd/ring"
	"coordd/server/internal/backup"
	"coordd/server/internal/shared"
)

func TestRestoreCachesTheUsersOfTheBackup(t *testing.T) {
	e := newEngine(1, 1).Engine
	e.Apply(1, time.Now().UnixMilli(), [][]byte{core.EncodeCommand(nil, 0, []string{"SET", "k", "v"})})
	saved := shared.Copy{Users: acl.Decided{Index: 4, Users: map[string]string{"default": "off"}}}
	header := backup.Header{FeatureVersion: 1, Keys: 1, Groups: []backup.Group{{ID: 1, Index: 1, Keys: 1, Slots: backup.Slots(ring.New(1), 1)}}}
	var file bytes.Buffer
	if err := backup.Write(&file, header, saved.Registry(), func(w io.Writer) error {
		_, err := e.Freeze().WriteTo(w)
		return err
	}); err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	if _, err := Restore(dir, "bolt", &file); err != nil {
		t.Fatal(err)
	}
	if cached, err := shared.ReadCache(dir); err != nil || cached.Users.Index != 4 || !maps.Equal(cached.Users.Users, saved.Users.Users) {
		t.Errorf("cached %+v, %v", cached, err)
	}
	if findings, err := Check(dir); err != nil || !raftfsm.Healthy(findings) {
		t.Errorf("check: %+v, %v", findings, err)
	}
}
