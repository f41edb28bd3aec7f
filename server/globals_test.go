package server_test

import (
	"flag"
	"log"
	"log/slog"
	"math"
	"net"
	"net/http"
	"os"
	"os/exec"
	"reflect"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"testing"

	"go.uber.org/goleak"

	"coordd/internal/testing/short"
	"coordd/server/testdata/host"
)

func TestImportKeepsTheStandardLogger(t *testing.T) {
	short.Keep(t)
	if _, isFile := log.Writer().(*os.File); !isFile || log.Flags() != log.LstdFlags {
		t.Errorf("the standard logger writes to a %T with flags %d", log.Writer(), log.Flags())
	}
}

// TestImportChangesNothingGlobal examines a new process, in which no node has run.
func TestImportChangesNothingGlobal(t *testing.T) {
	short.Keep(t)
	if os.Getenv(host.Env) == "" {
		cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$")
		cmd.Env = []string{host.Env + "=1"}
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Errorf("%v\n%s", err, out)
		}
		return
	}
	flag.VisitAll(func(f *flag.Flag) {
		if !strings.HasPrefix(f.Name, "test.") && !strings.HasPrefix(f.Name, "rapid.") {
			t.Errorf("the flag -%s is defined", f.Name)
		}
	})
	for state, unchanged := range map[string]bool{
		"log":                   log.Writer() == os.Stdout && log.Flags() == log.Lshortfile && log.Prefix() == "host: ",
		"slog.Default":          slog.Default() == host.Logger,
		"http.DefaultServeMux":  reflect.ValueOf(http.DefaultServeMux).Elem().IsZero(),
		"http.DefaultClient":    reflect.ValueOf(http.DefaultClient).Elem().IsZero(),
		"net.DefaultResolver":   reflect.ValueOf(net.DefaultResolver).Elem().IsZero(),
		"the environment":       len(os.Environ()) == 1,
		"the set of goroutines": goleak.Find() == nil,
		"GOGC":                  debug.SetGCPercent(100) == 100,
		"GOMEMLIMIT":            debug.SetMemoryLimit(-1) == math.MaxInt64,
		"mutex profiling":       runtime.SetMutexProfileFraction(-1) == 0,
	} {
		if !unchanged {
			t.Errorf("%s has changed", state)
		}
	}
}

// A test cannot inspect expvar or Prometheus's default registry without creating them.
func TestUnwantedPackagesAreNotLinked(t *testing.T) {
	short.Skip(t)
	global := []string{"expvar", "net/http/pprof", "golang.org/x/net/trace", "github.com/prometheus/client_golang/prometheus"}
	for pkg, other := range map[string]string{"coordd/server": "github.com/redis/go-redis/v9", "coordd/client": "coordd/server"} {
		out, err := exec.CommandContext(t.Context(), "go", "list", "-deps", pkg).Output()
		must(t, err)
		for dep := range strings.FieldsSeq(string(out)) {
			if dep == other || slices.Contains(global, dep) {
				t.Errorf("%s links %s", pkg, dep)
			}
		}
	}
}
