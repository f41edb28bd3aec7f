package compare

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"time"

	"coordd/bench/internal/runner"
	"coordd/bench/internal/system"
)

// Profile returns the suite that writes the CPU profile for profile-guided optimization. It has the
// loads of the primary rows and of coordd's own commands on a single node; what replication adds is mostly spent in the kernel.
func Profile() runner.Suite {
	return runner.Suite{Name: "pgo", About: "refresh cmd/coordd/default.pgo from the loads of compare", Run: profile}
}

func profiledRows() []row {
	return append(primaryRows(),
		row{name: "LOCK and UNLOCK", contenders: on(nativeLock.uncontended(), coordd)},
		row{name: "LPUSH, RESERVE and ACK", contenders: on(reservedJobs, coordd)},
		row{name: "PICK", contenders: on(pick.at(16), coordd)},
		row{name: polls[0].name, contenders: on(polls[0].at(16), coordd)})
}

func profile(b *runner.B) {
	dir, length := b.TempDir(), max(time.Second, b.Span(4*time.Second))
	var parts []string
	for i, r := range profiledRows() {
		b.Run(r.name, func(b *runner.B) {
			node := contender{Setup: system.Coordd(1, "--http-addr", "127.0.0.1:0", "--pprof", "yes"), driver: r.contenders[0].driver}
			sys, turn := node.start(b)
			url := fmt.Sprintf("http://%s/debug/pprof/profile?seconds=%.0f", sys.Nodes[0].Setting("http-addr"), length.Seconds())
			parts = append(parts, filepath.Join(dir, fmt.Sprint(i, ".pprof")))
			loaded := b.Go(func() { turn(length) })
			download(b, url, parts[len(parts)-1])
			loaded()
		})
	}
	if len(parts) == 0 || len(b.Failures()) > 0 {
		return
	}
	output := filepath.Join(b.Root, "cmd", "coordd", "default.pgo")
	if b.Short || b.Filtered() { // a trial does not replace the profile
		output = filepath.Join(dir, "trial.pgo")
	}
	b.Exec("go", append([]string{"tool", "pprof", "-proto", "-output", output}, parts...)...)
}

func download(b *runner.B, url, file string) {
	response, err := (&http.Client{Timeout: time.Minute}).Get(url)
	b.Check(err)
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	b.Check(err)
	if response.StatusCode != http.StatusOK {
		b.Fatalf("%s: %s: %s", url, response.Status, body)
	}
	b.Check(os.WriteFile(file, body, 0o644))
}
