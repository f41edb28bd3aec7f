package deploy

import (
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"testing"

	"coordd/server/standalone"
)

// makeDist runs "make dist" in a copy of the source and returns the output directory.
func makeDist(t *testing.T) string {
	source := t.TempDir()
	run(t, "sh", "-c", `tar -c --exclude=node_modules --exclude=./.git --exclude=./dist --exclude="./coordd*" . | tar -x -C "$0"`, source)
	// Keeping the cgo setting lets the build share the cache with the other tests.
	cgo := strings.TrimSpace(run(t, "go", "env", "CGO_ENABLED"))
	run(t, "make", "-C", source, "dist", "PLATFORMS=linux/"+runtime.GOARCH, "CGO_ENABLED="+cgo)
	return filepath.Join(source, "dist")
}

func TestPackages(t *testing.T) {
	requireTool(t, "goreleaser")
	requireTool(t, "dpkg-deb")
	t.Parallel()
	dist, version := makeDist(t), standalone.Version()

	archive := filepath.Join(dist, "coordd_"+version+"_linux_"+runtime.GOARCH)
	run(t, "tar", "-xf", archive+".tar.gz", "-C", dist)
	if got := run(t, archive+"/coordd", "version"); !strings.Contains(got, version) {
		t.Errorf("the archive's binary is %q, want %s", got, version)
	}

	deb := filepath.Join(dist, "coordd_"+strings.ReplaceAll(version, "-", "~")+"_"+runtime.GOARCH+".deb")
	m := newMachines(t, "a", "b", "c")
	for _, host := range m.hosts {
		root := m.root(host)
		run(t, "dpkg-deb", "-x", deb, root)
		write(t, root+"/etc/coordd/secret", clusterSecret)
		write(t, root+"/etc/coordd/password", password)
		config := root + "/etc/coordd/coordd.conf"
		uncommented := regexp.MustCompile(`(?m)^# ([a-z-]+ \S+)$`).ReplaceAllString(read(t, config), "$1")
		write(t, config, m.localize(host, uncommented))
		unit := read(t, root+"/usr/lib/systemd/system/coordd.service")
		command := strings.Fields(regexp.MustCompile(`ExecStart=(.*)`).FindStringSubmatch(unit)[1])
		m.start(host, root+command[0], command[1:], nil)
	}
	m.requireCluster(m.hosts)

	for shell, path := range map[string]string{
		"bash": "bash-completion/completions/coordd", "zsh": "zsh/vendor-completions/_coordd", "fish": "fish/vendor_completions.d/coordd.fish",
	} {
		if read(t, m.root("a")+"/usr/share/"+path) != run(t, archive+"/coordd", "completion", shell) {
			t.Errorf("%s is not the completion script for %s", path, shell)
		}
	}
}
