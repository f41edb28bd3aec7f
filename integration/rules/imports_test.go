package rules

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
)

const module = "coordd"

// top gives the first folder of a path: "raftfsm/peer" belongs to "raftfsm". The test rigs and
// tools follow the rules of "integration". They are outside it because other directories use them too.
func top(dir string) string {
	if within(dir, "internal/testing/testrig") || within(dir, "internal/tools") {
		return "integration"
	}
	first, _, _ := strings.Cut(dir, "/")
	return first
}

// within tells whether dir is pkg or lies below it.
func within(dir, pkg string) bool { return dir == pkg || strings.HasPrefix(dir, pkg+"/") }

// unit returns what the import rules speak of: a top-level directory, or one service of frontend.
func unit(dir string) string {
	if dir == "resp/lobby" { // which both ports have
		return dir
	}
	if service, ok := strings.CutPrefix(dir, "frontend/"); ok {
		return "frontend/" + top(service)
	}
	return top(dir)
}

// mayImport lists what of ours the packages of each top-level directory may import, apart from their own unit.
// Programs and the server are checked in ownImport.
var mayImport = map[string][]string{
	"resp":  {"resp/lobby", "internal/longlock"},
	"store": {"internal/budget", "internal/hiddenkey", "internal/varint"},
	"ring":  nil,
	"raftfsm": {
		"resp/lobby", "internal/atomicfile", "internal/longlock", "internal/portkind", "internal/renewal", "internal/stall",
		"internal/submit", "internal/testhook", "internal/varint", "internal/wait",
	},
	"commands": {
		"resp", "ring", "store", "internal/budget", "internal/hiddenkey", "internal/rdb", "internal/rendezvous",
		"internal/renewal", "internal/resputil", "internal/syntax", "internal/varint", "internal/wait",
	},
	"frontend": {"commands", "frontend/shard", "resp", "ring", "store", "internal"},
	"client":   nil,
	"internal": {"resp"},
	"examples": {"client", "server"},
}

// alsoImports lists the further imports of single units.
var alsoImports = map[string][]string{
	"frontend/session": {"frontend/block", "frontend/crossgroup"},
	"frontend/changes": {"frontend/crossgroup"}, // a watch starts between transactions
	"frontend/config":  {"frontend/changes"},    // the defaults of its settings
	"frontend/shard":   {"frontend/move"},       // shardtest moves slots
}

// testSupport lists the packages that only tests and other test support may import.
var testSupport = []string{
	"commands/commandtest", "commands/transcript", "commands/internal/enginetest", "frontend/shard/shardtest", "frontend/testnode", "internal/testing",
}

// withinAny reports whether dir is one of some packages or lies below it.
func withinAny(dir string, pkgs []string) bool {
	return slices.ContainsFunc(pkgs, func(pkg string) bool { return within(dir, pkg) })
}

// ownImport returns why an import of one of our packages breaks the rules, or "" if it is allowed.
func ownImport(from, to string, test bool) string {
	a, b := unit(from), unit(to)
	test = test || withinAny(from, testSupport) || from == "raftfsm/internal/replica/replicatest"
	switch {
	case b == "bench" && a != b:
		return "bench is never imported"
	case a == "cmd" || a == "bench" || a == "integration":
		return ""
	case b == "integration" || b == "cmd":
		if test && (a == "examples" || a == "client") && within(to, "internal/testing/testrig/cluster") {
			return ""
		}
		return "programs and test rigs are never imported"
	case a == "server" && (test || b != "client") && b != "examples":
		return ""
	case withinAny(to, testSupport) && !test:
		return to + " is only for tests"
	case a == b, within(to, "internal/testing"):
		return ""
	case test && (a == "commands" || top(a) == "frontend") && top(b) == "frontend": // they run whole nodes
		return ""
	case a == "frontend/session" && b == "store" && !test:
		return "a session reaches data through an engine"
	}
	allowed := slices.Concat(mayImport[top(from)], alsoImports[a])
	if withinAny(to, allowed) {
		return ""
	}
	if len(allowed) == 0 {
		return a + " imports nothing of ours"
	}
	return fmt.Sprintf("%s may import only %s", a, strings.Join(allowed, ", "))
}

// owners names, for each library from outside, the only packages that may know it.
var owners = []struct {
	library string
	in      []string
	why     string
}{
	{"github.com/tidwall/redcon", append(slices.Clone(proofs), "resp"), "resp guards its parser against invalid lengths"},
	{"github.com/hashicorp/golang-lru", []string{"internal/renewal"}, "a cache is local to a node, so apply must not read one"},
	{"github.com/hashicorp", []string{"raftfsm"}, "nobody else may know which Raft runs"},
	{"github.com/coreos/etcd", []string{"raftfsm"}, "it preallocates log segments as raft-wal does"},
	{"go.etcd.io/bbolt", []string{"raftfsm"}, "the log's files have one owner"},
	{"github.com/cespare/xxhash", []string{"ring", "store", "raftfsm"}, "hashes that nodes must agree on are made in three places"},
	{"github.com/redis/go-redis", append(slices.Clone(proofs), "client", "cmd/coordd/internal/remote"), "a client library is for programs and proofs, not for the server"},
	{"github.com/anishathalye/porcupine", []string{"integration/internal/load"}, "how histories are judged is the secret of the workload"},
	{"github.com/spf13", []string{"cmd"}, "a program that embeds the server has its own command line"},
	{"github.com/miekg/dns", append(slices.Clone(proofs), "server/internal/dns"), "one package speaks DNS"},
	{"pgregory.net/rapid", proofs, "a generator is for proofs"},
	{"github.com/hanwen/go-fuse", []string{"integration/internal/faultfs"}, "one package knows how a file system is made"},
	{"go.etcd.io/etcd", []string{"bench/etcd"}, "etcd's client stays in a module of its own"},
}

// proofs may use test libraries outside of _test files; everybody may inside.
var proofs = []string{"bench", "integration", "internal/testing/testrig", "examples"}

// outsideImport judges an import of somebody else's package; "" means it is lawful.
func outsideImport(from, library string, test bool) string {
	if external, _, _ := strings.Cut(library, "/"); !test && within(from, "client") && strings.Contains(external, ".") && !within(library, "github.com/redis/go-redis") {
		return "client asks nothing of those who use it but go-redis"
	}
	for _, o := range owners {
		if !within(library, o.library) {
			continue
		}
		if test && slices.Contains(o.in, "integration") {
			return ""
		}
		for _, in := range o.in {
			if within(from, in) {
				return ""
			}
		}
		return fmt.Sprintf("%s belongs to %s: %s", o.library, strings.Join(o.in, ", "), o.why)
	}
	return ""
}

// sharedWithClient lists the internal packages that client may import. They may import only
// each other and the standard library.
var sharedWithClient = []string{
	module + "/internal/healthcheck", module + "/internal/minserver", module + "/internal/rendezvous", module + "/internal/retry",
	module + "/internal/slots", module + "/internal/wait",
}

// judgeImport returns why an import breaks the import rules, or "" if it is allowed.
func judgeImport(from, imported string, test bool) string {
	if withinAny(imported, []string{module + "/internal/features", module + "/internal/logcmd"}) && !within(from, "client") {
		return ""
	}
	shared := slices.Contains(sharedWithClient, module+"/"+from)
	if (shared || within(from, "client")) && slices.Contains(sharedWithClient, imported) {
		return ""
	}
	if shared && !test && (within(imported, module) || strings.Contains(top(imported), ".")) {
		return "client depends on " + from + ", which must add no dependency to it"
	}
	if imported == module+"/internal/slots" {
		return ""
	}
	if why, decided := commandsInternalImport(from, imported, test); decided {
		return why
	}
	if within(imported, module) {
		return ownImport(from, strings.TrimPrefix(imported, module+"/"), test)
	}
	return outsideImport(from, imported, test)
}

// The packages know one another in one direction only.
func TestImports(t *testing.T) {
	for _, f := range sourceTree(t) {
		for _, spec := range f.tree.Imports {
			imported, err := strconv.Unquote(spec.Path.Value)
			if err != nil {
				t.Fatal(err)
			}
			if why := judgeImport(f.dir(), imported, f.isTest()); why != "" {
				t.Errorf("%s:%d imports %s, but %s", f.path, f.line(spec), imported, why)
			}
		}
	}
}

// The law must bite: a law that forbids nothing would pass every tree.
func TestImportsLawBites(t *testing.T) {
	for _, c := range []struct {
		from, imported string
		test, lawful   bool
	}{
		{"store", "coordd/resp", false, false},
		{"store", "coordd/resp", true, false},
		{"raftfsm/peer", "coordd/resp", false, false},
		{"raftfsm", "coordd/raftfsm/peer", false, true},
		{"commands", "coordd/store", false, true},
		{"commands/state/block", "coordd/commands", false, true},
		{"commands/state/block", "coordd/frontend/block", false, false},
		{"commands/machine", "coordd/frontend/shard", false, false},
		{"commands/machine", "coordd/raftfsm", false, false},
		{"frontend/block", "coordd/commands/state/block", false, true},
		{"raftfsm", "coordd/commands/machine", false, false},
		{"frontend/admin", "coordd/frontend/testnode", true, true},
		{"commands", "coordd/frontend/testnode", false, false},
		{"commands", "coordd/raftfsm", true, false},
		{"frontend/admin", "coordd/commands/commandtest", false, false},
		{"commands", "coordd/commands/transcript", false, false},
		{"commands", "coordd/commands/transcript", true, true},
		{"frontend/session", "coordd/ring", false, true},
		{"frontend/session", "coordd/store", false, false},
		{"frontend/session", "coordd/frontend/admin", false, false},
		{"frontend/admin", "coordd/store", false, true},
		{"frontend/admin", "coordd/frontend/session", false, false},
		{"frontend/admin", "coordd/frontend/block", false, false},
		{"raftfsm", "coordd/commands", false, false},
		{"cmd/coordd", "coordd/frontend/session", false, true},
		{"server/internal/node", "coordd/raftfsm", false, true},
		{"server", "coordd/client", false, false},
		{"server", "github.com/spf13/cobra", false, false},
		{"frontend/admin", "coordd/server", false, false},
		{"ring", "coordd/internal/testing/testrig/cluster", true, false},
		{"examples/counter", "coordd/internal/testing/testrig/cluster", true, true},
		{"examples/counter", "coordd/internal/testing/testrig/cluster", false, false},
		{"integration", "coordd/bench", true, false},
		{"cmd/coordd", "github.com/tidwall/redcon", false, false},
		{"resp", "github.com/tidwall/redcon", false, true},
		{"cmd/coordd", "github.com/hashicorp/raft", false, false},
		{"cmd/coordd", "github.com/hashicorp/go-hclog", false, false},
		{"raftfsm/log", "go.etcd.io/bbolt", false, true},
		{"commands", "github.com/cespare/xxhash/v2", false, false},
		{"ring", "github.com/cespare/xxhash/v2", false, true},
		{"resp", "pgregory.net/rapid", false, false},
		{"bench", "go.etcd.io/etcd/client/v3", false, false},
		{"bench/etcd", "go.etcd.io/etcd/client/v3", false, true},
		{"resp", "pgregory.net/rapid", true, true},
		{"examples/lock", "github.com/redis/go-redis/v9", false, true},
		{"examples/election", "coordd/client", false, true},
		{"examples/election", "coordd/resp", false, false},
		{"client", "github.com/redis/go-redis/v9", false, true},
		{"client", "golang.org/x/sys/unix", false, false},
		{"client", "coordd/resp", false, false},
		{"client", "coordd/internal/retry", false, true},
		{"client", "coordd/internal/rdb", false, false},
		{"internal/health", "coordd/commands", false, false},
		{"internal/health", "coordd/frontend/shard/shardtest", true, false},
		{"internal/retry", "coordd/resp", false, false},
		{"internal/wait", "golang.org/x/sys/unix", false, false},
		{"client", "coordd/internal/testing/testrig/cluster", true, true},
		{"client", "coordd/internal/testing/testrig/cluster", false, false},
		{"commands", "github.com/redis/go-redis/v9", false, false},
		{"commands", "coordd/client", false, false},
		{"store", "github.com/redis/go-redis/v9", true, true},
		{"integration/internal/load", "github.com/anishathalye/porcupine", false, true},
		{"integration", "github.com/anishathalye/porcupine", true, false},
		{"integration/internal/faultfs", "github.com/hanwen/go-fuse/v2/fs", false, true},
		{"integration", "github.com/hanwen/go-fuse/v2/fs", true, false},
		{"cmd/coordd", "github.com/hanwen/go-fuse/v2/fuse", false, false},
	} {
		why := judgeImport(c.from, c.imported, c.test)
		if (why == "") != c.lawful {
			t.Errorf("%s imports %s (test: %v): lawful should be %v, the law says %q", c.from, c.imported, c.test, c.lawful, why)
		}
	}
}
