package deploy

import (
	"encoding/json"
	"fmt"
	"net/http"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"coordd/internal/testing/testrig/cluster"
)

// fromDockerfile returns the first group of pattern's match in the Dockerfile.
func fromDockerfile(t *testing.T, pattern string) string {
	return regexp.MustCompile(pattern).FindStringSubmatch(read(t, "../../deploy/Dockerfile"))[1]
}

func imageEnv(t *testing.T) []string { return strings.Fields(fromDockerfile(t, `\nENV (.*)`)) }

func requireHealthy(t *testing.T, client *http.Client, url string) {
	t.Helper()
	cluster.Poll(t, time.Minute, url, func() error {
		response, err := client.Get(url)
		if err != nil {
			return err
		}
		defer response.Body.Close()
		if response.StatusCode != http.StatusOK {
			return fmt.Errorf("status %s", response.Status)
		}
		return nil
	})
}

type composeService struct {
	Command     []string
	Environment map[string]string
}

func composeServices(t *testing.T) map[string]composeService {
	envFile := filepath.Join(t.TempDir(), "env")
	write(t, envFile, fmt.Sprintf("COORDD_PASSWORD='%s'\nCOORDD_CLUSTER_SECRET=%s\n", password, clusterSecret))
	config := run(t, "docker-compose", "--env-file", envFile, "-f", "deploy/compose.yaml", "config", "--format", "json")
	var project struct{ Services map[string]composeService }
	must(t, json.Unmarshal([]byte(strings.ReplaceAll(config, "$$", "$")), &project))
	return project.Services
}

func TestCompose(t *testing.T) {
	requireTool(t, "docker-compose")
	t.Parallel()
	m, binary := newMachines(t, "node1", "node2", "node3"), build(t)
	for host, service := range composeServices(t) {
		env := imageEnv(t)
		for name, value := range service.Environment {
			env = append(env, name+"="+value)
		}
		m.start(host, binary, service.Command, env)
	}
	m.requireCluster(m.hosts)
	requireHealthy(t, http.DefaultClient, m.localize("node1", fromDockerfile(t, `HEALTHCHECK .*"(http:.*)"`)))
}
