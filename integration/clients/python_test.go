package clients

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"coordd/integration/internal/rig"
	"coordd/internal/testing/short"
	"coordd/internal/testing/testrig/cluster"
)

const pythonPackage = "../../client/python"

// eachPython runs a test with the oldest supported redis-py and with a recent one.
func eachPython(t *testing.T, test func(t *testing.T, python string)) {
	for name, python := range map[string]string{"Debian": requirePython(t), "conda-forge": cluster.CondaPython(t)} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, python)
		})
	}
}

// pythonEnv lets a program import the package from the checkout.
func pythonEnv(t *testing.T) []string {
	return []string{"PYTHONPATH=" + rig.Path(t, "client", "python", "src"), "PYTHONDONTWRITEBYTECODE=1"}
}

// TestPythonPackage runs the package's own tests. PYTEST_ADDOPTS passes options to pytest.
// It is not parallel, because each Python takes a whole core.
func TestPythonPackage(t *testing.T) {
	short.Keep(t)
	shared := startPythonNodes(t)
	secure := rig.StartTLS(t, 1)
	secure.WaitUpgraded(t)
	env := append(pythonEnv(t), "TEST_TLS_NODE="+secure.Secure[0],
		"TEST_CA="+secure.CA.File, "TEST_CERT="+secure.Own.File, "TEST_KEY="+secure.Own.KeyFile)
	eachPython(t, func(t *testing.T, python string) {
		const routing = "test_routing.py"
		for name, selection := range map[string]string{"routing": routing, "others": "not " + routing} {
			t.Run(name, func(t *testing.T) {
				nodes := shared
				if selection == routing { // they pause nodes and change settings
					nodes = startPythonNodes(t)
				}
				args := []string{"-m", "pytest", "-q", "--tb=short", "-p", "no:cacheprovider", "-k", selection}
				runSuite(t, cluster.Spec{Path: python, Args: args, Dir: pythonPackage, Env: append(slices.Clip(env), nodes)})
			})
		}
	})
}

// startPythonNodes starts three nodes with three groups, and returns the environment variable that names them.
func startPythonNodes(t *testing.T) string {
	return "TEST_NODES=" + strings.Join(rig.Addrs(startPackageNodes(t)), ",")
}

// The Python snippets of the manual, and redis-py's RedisCluster with coordd's commands.
func TestPythonGuides(t *testing.T) {
	short.Keep(t)
	t.Parallel()
	c := cluster.Start(t, cluster.Options{Binary: rig.Binary(t), Args: []string{"--groups", "3"}})
	c.WaitUpgraded(t)
	rig.WaitKnown(t, c, 3)
	for _, python := range []string{requirePython(t), cluster.CondaPython(t)} {
		for _, program := range []string{"guides.py", "cluster_commands.py"} {
			c.Nodes[0].Do(t, "FLUSHALL")
			args := append([]string{program, rig.MasterName}, rig.Addrs(c)...)
			rig.MustRun(t, cluster.Spec{Path: python, Args: args, Dir: pythonPrograms, Env: pythonEnv(t)})
		}
	}
}

// Django's cache under gunicorn's gevent worker, and RQ, keep exact counts while their node is killed.
func TestPythonFrameworks(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	c := cluster.Start(t, cluster.Options{Binary: rig.Binary(t)})
	c.WaitUpgraded(t)
	rig.WaitKnown(t, c, 1)
	runScript(t, c, pythonPrograms, slices.Concat([]string{"env"}, pythonEnv(t), []string{cluster.CondaPython(t), "frameworks.py"})...)
}

// The package works outside the checkout, installed from a wheel or from a git URL.
func TestPythonPackageInstalls(t *testing.T) {
	short.Keep(t)
	t.Parallel()
	python := cluster.CondaPython(t)
	node := cluster.Start(t, cluster.Options{Binary: rig.Binary(t), Nodes: 1}).Nodes[0]
	dir := t.TempDir()
	pip := func(command string, args ...string) {
		t.Helper()
		args = append([]string{"-m", "pip", command, "--quiet", "--no-index", "--no-build-isolation", "--no-deps", "--no-cache-dir"}, args...)
		rig.MustRun(t, cluster.Spec{Path: python, Args: args, Dir: dir})
	}

	// A repository of its own has the files as they are now, committed or not.
	repository := filepath.Join(dir, "repository")
	if err := os.CopyFS(filepath.Join(repository, "client", "python"), os.DirFS(pythonPackage)); err != nil {
		t.Fatal(err)
	}
	for _, args := range []string{"init", "add .", "-c user.name=test -c user.email=test@example.com -c commit.gpgsign=false commit -m package"} {
		rig.MustRun(t, cluster.Spec{Path: "git", Args: strings.Fields(args), Dir: repository})
	}
	pip("install", "--target", "from-git", "git+file://"+repository+"#subdirectory=client/python")
	pip("wheel", "--wheel-dir", "wheels", filepath.Join(repository, "client", "python"))
	pip("install", "--target", "from-wheel", "--find-links", "wheels", "--pre", "coordd")

	const program = `
import coordd, pathlib, sys
assert pathlib.Path(coordd.__file__).with_name("py.typed").samefile(sys.argv[2] + "/coordd/py.typed")
with coordd.connect(sys.argv[1]) as db, db.fenced_lock("report", ttl=10) as lock:
    assert lock.fence("SET", "status", "done") == b"OK"
`
	for _, target := range []string{"from-git", "from-wheel"} {
		rig.MustRun(t, cluster.Spec{Path: python, Args: []string{"-c", program, node.Addr, target}, Dir: dir, Env: []string{"PYTHONPATH=" + target}})
	}
}

func TestPytestGuide(t *testing.T) {
	short.Keep(t)
	t.Parallel()
	env := append(pythonEnv(t), "PATH="+filepath.Dir(rig.Binary(t)))
	args := []string{"-m", "pytest", "-q", "--tb=short", "-p", "no:cacheprovider", "test_guide.py"}
	rig.MustRun(t, cluster.Spec{Path: requirePython(t), Args: args, Dir: pythonPrograms, Env: env})
}
