package clients

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"coordd/integration/internal/rig"
	"coordd/internal/testing/short"
	"coordd/internal/testing/testrig/cluster"
)

const nodePackage = "../../client/node"

var nodeLibraries = []string{"bullmq", "socket.io", "socket.io-client", "@socket.io/redis-adapter"}

var buildNodePackage = sync.OnceValue(func() (diag string) {
	if diag := nodeModules() + rig.InstallNodeModules(nodePackage); diag != "" {
		return diag
	}
	out, diag, code, err := cluster.Run(cluster.Spec{Path: "npm", Args: []string{"run", "build"}, Dir: nodePackage}, "", rig.ScriptWithin)
	if err != nil || code != 0 {
		return fmt.Sprintf("npm run build: exit code %d, %v\n%s%s", code, err, out, diag)
	}
	return ""
})

// requireNodePackage builds client/node, and returns the path of Node.js.
func requireNodePackage(t *testing.T) string {
	t.Helper()
	node := cluster.Require(t, "node", "nodejs")
	cluster.Require(t, "npm", "npm")
	if diag := buildNodePackage(); diag != "" {
		t.Fatal(diag)
	}
	return node
}

// unpackNodePackage returns a directory outside the checkout with the package's tests, its
// tarball unpacked, the dependencies that it declares, and the ioredis that a project has installed under a name.
// It also gets nodeLibraries and the programs that use them.
func unpackNodePackage(t *testing.T, project, ioredis string) string {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	dir := t.TempDir()
	modules := filepath.Join(dir, "node_modules")
	must(os.CopyFS(filepath.Join(dir, "test"), os.DirFS(filepath.Join(nodePackage, "test"))))
	must(os.MkdirAll(filepath.Join(modules, "coordd"), 0o755))
	// The prepack script would rebuild files that other tests are using.
	tarball := rig.MustRun(t, cluster.Spec{Path: "npm", Args: []string{"pack", "--silent", "--ignore-scripts", "--pack-destination", dir}, Dir: nodePackage})
	rig.MustRun(t, cluster.Spec{Path: "tar", Args: []string{"-xzf", strings.TrimSpace(tarball), "--strip-components=1", "-C", "node_modules/coordd"}, Dir: dir})

	text, err := os.ReadFile(filepath.Join(modules, "coordd", "package.json"))
	must(err)
	var manifest struct {
		Types        string
		Dependencies map[string]string
	}
	must(json.Unmarshal(text, &manifest))
	_, err = os.Stat(filepath.Join(modules, "coordd", manifest.Types))
	must(err)
	link := func(name, project, installed string) {
		must(os.MkdirAll(filepath.Dir(filepath.Join(modules, name)), 0o755))
		must(os.Symlink(rig.Path(t, "integration/clients", project, "node_modules", installed), filepath.Join(modules, name)))
	}
	link("ioredis", project, ioredis)
	for name := range manifest.Dependencies {
		link(name, nodePackage, name)
	}
	for _, name := range nodeLibraries {
		link(name, nodePrograms, name)
	}
	rig.MustRun(t, cluster.Spec{Path: "cp", Args: []string{"bullmq-failover.mjs", "small-service.mjs", "rig.mjs", dir}, Dir: nodePrograms})
	return dir
}

// installNodePackage follows the README in an empty directory, which so has the newest ioredis, and adds the tests.
func installNodePackage(t *testing.T) string {
	clone, dir := t.TempDir(), t.TempDir()
	readme, err := os.ReadFile(filepath.Join(nodePackage, "README.md"))
	if err != nil {
		t.Fatal(err)
	}
	_, steps, _ := strings.Cut(string(readme), "```sh\n")
	steps, _, _ = strings.Cut(steps, "```")
	script := `mkdir -p "$CLONE/client/node"
		tar -C "$ROOT/client/node" --exclude node_modules --exclude dist --exclude '*.tgz' -c . | tar -C "$CLONE/client/node" -x
		cp -r "$CLONE/client/node/test" "$ROOT"/integration/clients/node/*.mjs .
		npm init --yes
		` + steps + "npm install " + strings.Join(nodeLibraries, " ")
	env := []string{"CLONE=" + clone, "ROOT=" + rig.Path(t), "npm_config_audit=false"}
	if out, diag, code, err := cluster.Run(cluster.Spec{Path: "sh", Args: []string{"-ec", script}, Dir: dir, Env: env}, "", 2*rig.ScriptWithin); err != nil || code != 0 {
		t.Fatalf("the README's steps: exit code %d, %v\n%s%s", code, err, out, diag)
	}
	return dir
}

// TestNodePackage runs the package's own tests on the oldest and the newest ioredis, the snippets of the manual,
// and libraries through a node's death. Only a release run takes newer versions than those of the lock files.
// It is not parallel, because it takes a whole core.
func TestNodePackage(t *testing.T) {
	short.Keep(t)
	node := requireNodePackage(t)
	secure := rig.StartTLS(t, 1, "--once-max-memory", "1mb")
	// The routing tests pause a node of this cluster, and switch on its keyspace events.
	routed := startPackageNodes(t)
	secure.WaitUpgraded(t)
	env := []string{"TEST_NODES=" + strings.Join(rig.Addrs(startPackageNodes(t)), ","), "TEST_TLS_NODE=" + secure.Secure[0], "TEST_CA=" + secure.CA.File,
		"TEST_CERT=" + secure.Own.File, "TEST_KEY=" + secure.Own.KeyFile}
	scratch := func() string {
		return cluster.Start(t, cluster.Options{Binary: rig.Binary(t), Nodes: 1, Args: []string{"--ephemeral", "yes"}}).Nodes[0].Addr
	}
	env = append(env, "TEST_SCRATCH_NODES="+scratch()+","+scratch(), "TEST_TRANSCRIPTS="+rig.Path(t, "commands", "testdata"))
	env = append(env, "TEST_ROUTED_NODES="+strings.Join(rig.Addrs(routed), ","))
	env = append(env, "TEST_STICKY_PICKS="+rig.Path(t, "client", "testdata", "sticky_picks.json"))
	var app string
	if cluster.IsReleaseRun() {
		app = installNodePackage(t)
	} else {
		app = unpackNodePackage(t, nodePrograms, "ioredis")
	}
	for name, dir := range map[string]string{"newest": app, "oldest": unpackNodePackage(t, nodePackage, "ioredis5")} {
		t.Run(name, func(t *testing.T) {
			for _, program := range []string{"test/waiting.mjs", "test/busy.mjs", "test/clock.mjs", "test/transcripts.mjs"} {
				runSuite(t, cluster.Spec{Path: node, Args: []string{"--expose-gc", "--test-reporter=spec", program}, Dir: dir, Env: env})
			}
		})
	}
	t.Run("guides", func(t *testing.T) { runScript(t, rig.StartGroups(t, 3, 3), nodePrograms, node, "guides.mjs") })
	t.Run("libraries", func(t *testing.T) {
		// After a failover, a queue and its worker may each choose another node.
		c := cluster.Start(t, cluster.Options{Binary: rig.Binary(t), Args: []string{"--client-list-scope", "cluster"}})
		c.WaitUpgraded(t)
		rig.WaitKnown(t, c, 1)
		runScript(t, c, app, node, "bullmq-failover.mjs")
	})
}

// A frozen node that MOVED has named.
func TestNodePackageFailover(t *testing.T) {
	short.Keep(t)
	t.Parallel()
	node := requireNodePackage(t)
	c := cluster.Start(t, cluster.Options{Binary: rig.Binary(t), Args: []string{"--redirect", "yes", "--client-list-scope", "cluster"}})
	c.WaitUpgraded(t)
	rig.WaitKnown(t, c, 1)
	runScript(t, c, nodePrograms, node, "redirect.mjs")
}
