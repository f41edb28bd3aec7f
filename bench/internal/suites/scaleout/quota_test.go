package scaleout

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// Plain directories stand in for the cgroup file system.
func TestQuotaIsWrittenForEachVersion(t *testing.T) {
	for _, c := range []struct{ file, content, quotaFile, want string }{
		{"cpu/cpu.cfs_quota_us", "-1", "cpu.cfs_quota_us", "15000"},
		{"cgroup.subtree_control", "cpuset cpu memory\n", "cpu.max", "15000 100000"},
		{"cgroup.subtree_control", "cpuset memory\n", "", "write +cpu"},
		{"other", "", "", "need Linux with cgroup"},
	} {
		mount := t.TempDir()
		if err := os.Mkdir(filepath.Join(mount, "cpu"), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := cgroup(mount).write(c.file, c.content); err != nil {
			t.Fatal(err)
		}
		controller, err := findCPUController(mount)
		if c.quotaFile == "" {
			if !strings.Contains(fmt.Sprint(err), c.want) {
				t.Errorf("%+v: error %v", c, err)
			}
			continue
		}
		if err != nil {
			t.Fatal(err)
		}
		g, err := controller.newCgroup(0.15)
		if got, _ := os.ReadFile(filepath.Join(string(g), c.quotaFile)); err != nil || string(got) != c.want {
			t.Errorf("%+v: the quota is %q, error %v", c, got, err)
		}
	}
	if _, err := (cpuController{dir: os.DevNull}).newCgroup(0.15); !strings.Contains(fmt.Sprint(err), "need permission") {
		t.Errorf("error %v", err)
	}
}
