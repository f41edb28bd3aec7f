package system

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// sentinelConfig shortens failover-timeout, since Sentinels wait twice that time after a split vote.
const sentinelConfig = `bind %s
port %s
sentinel monitor bench %s %s 2
sentinel down-after-milliseconds bench %d
sentinel failover-timeout bench 2000
`

// StartSentinels starts three Sentinels for a master of Redis. It returns when each knows the others
// and the replicas.
func (s *System) StartSentinels(downAfter time.Duration) []*Node {
	sentinels := &System{Setup: Setup{Name: "Sentinel", Kind: KindRedis, Size: 3}, b: s.b}
	masterHost, masterPort := splitAddr(s.Nodes[0].Addr)
	for _, n := range sentinels.layOut() {
		host, port := splitAddr(n.Addr)
		file := filepath.Join(n.Dir, "sentinel.conf")
		config := fmt.Appendf(nil, sentinelConfig, host, port, masterHost, masterPort, downAfter.Milliseconds())
		s.b.Check(os.WriteFile(file, config, 0o600))
		sentinels.spawn(n, s.b.Redis, file, "--sentinel")
	}
	complete := fmt.Sprintf("slaves=%d,sentinels=%d", s.Size-1, sentinels.Size)
	for _, n := range sentinels.Nodes {
		sentinels.poll(complete, func() error {
			info, err := n.Info("sentinel")
			if err == nil && !strings.HasSuffix(info["master0"], complete) {
				return errors.New(info["master0"])
			}
			return err
		})
	}
	return sentinels.Nodes
}

// MonitoredMaster returns the address that a Sentinel gives to clients.
func (n *Node) MonitoredMaster() string {
	addr := n.Do("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "bench").Elems
	return addr[0].Str + ":" + addr[1].Str
}
