package runner

import "testing"

func TestParseFilesystem(t *testing.T) {
	const mounts = `22 27 0:21 / /proc rw,relatime - proc proc rw
27 1 254:0 / / rw,relatime - ext4 /dev/vda rw
30 27 0:30 / /tmp rw - tmpfs tmpfs rw
31 27 0:31 / /my\040disk rw shared:5 - xfs /dev/vdb rw
32 27 0:32 / /my\040disk rw - btrfs /dev/vdc rw
`
	for path, want := range map[string]string{
		"/data/x": "ext4", "/tmp": "tmpfs", "/tmp/a/b": "tmpfs", "/tmpfoo": "ext4", "/my disk/a": "btrfs",
	} {
		if got := parseFilesystem(mounts, path); got != want {
			t.Errorf("%s: %q, want %q", path, got, want)
		}
	}
	if got := parseFilesystem("", "/"); got != "unknown" {
		t.Errorf("without mounts: %q", got)
	}
}
