package server_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"coordd/internal/testing/short"
	"coordd/server"
)

func TestAFirstStartRefusesTheFilesOfRedis(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	for name, settings := range map[string]map[string]string{
		"dump.rdb": nil, "other.rdb": nil, "appendonly.aof": nil, "appendonlydir": nil,
		"data": {"dbfilename": "data"}, "log": {"appendfilename": "log"}, "logs": {"appenddirname": "logs"},
	} {
		cfg := server.Config{Dir: t.TempDir(), Addr: anyPort, Settings: settings}
		path := filepath.Join(cfg.Dir, name)
		must(t, os.WriteFile(path, nil, 0o600))
		for range 2 {
			if _, err := server.Start(t.Context(), cfg); !strings.Contains(fmt.Sprint(err), path) || !strings.Contains(fmt.Sprint(err), "coordd import") {
				t.Fatalf("%s: %v", name, err)
			}
		}
		must(t, os.Remove(path))
		must(t, start(t, cfg).Close())
		must(t, os.WriteFile(path, nil, 0o600))
		must(t, start(t, cfg).Close())
	}
}
