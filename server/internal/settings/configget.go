package settings

import (
	"maps"
	"net"
	"path/filepath"
	"strconv"
)

// RedisConfig returns a new map of the settings under their CONFIG GET names.
func (s Settings) RedisConfig() map[string]string {
	config := map[string]string{}
	for _, row := range s.rows() {
		config[row.redisName()] = row.show()
	}
	for _, row := range s.redisRows() {
		if _, ok := s.Redis[row.name]; !ok {
			delete(config, row.name) // use the Redis default
		}
	}
	config["cluster-enabled"] = "no" // like redis_mode: no client needs Cluster support
	config["bind"], config["port"] = redisBind(s.Addr)
	if s.Bind != "" {
		config["bind"] = s.Bind
	}
	if dir, err := filepath.Abs(s.Dir); err == nil {
		config["dir"] = dir // Redis shows the whole path
	}
	maps.Copy(config, s.announced())
	return config
}

// announced returns the advertised addresses as Redis's cluster-announce settings.
func (s *Settings) announced() map[string]string {
	host, port, _ := net.SplitHostPort(s.Advertise) // already validated
	_, busPort, _ := net.SplitHostPort(s.PeerAdvertise)
	if s.PlainPort() == 0 {
		port = "0"
	}
	config := map[string]string{
		"cluster-announce-port": port, "cluster-announce-tls-port": strconv.Itoa(s.AnnouncedTLSPort()), "cluster-announce-bus-port": busPort,
		"cluster-announce-ip": host, "cluster-announce-hostname": "", "cluster-preferred-endpoint-type": "ip",
	}
	if net.ParseIP(host) == nil {
		config["cluster-announce-ip"], config["cluster-announce-hostname"] = "", host
		config["cluster-preferred-endpoint-type"] = "hostname"
	}
	return config
}

func (row setting) redisName() string {
	if row.redis != "" {
		return row.redis
	}
	return row.name
}

// redisBind writes a listen address as Redis's bind and port.
func redisBind(addr string) (bind, port string) {
	bind, port, _ = net.SplitHostPort(addr) // already validated
	if bind == "" {
		bind = "* -::*"
	}
	return bind, port
}
