package settings

import (
	"maps"
	"net"
	"path/filepath"
	"strconv"
)

// RedisConfig returns what CONFIG GET shows of the settings: each under
// Redis's name, or under its own where Redis has none. The map is the caller's own.
func (s Settings) RedisConfig() map[string]string {
	config := map[string]string{}
	for _, row := range s.rows() {
		config[row.redisName()] = row.show()
	}
	for _, row := range s.redisRows() {
		if _, ok := s.Redis[row.name]; !ok {
			delete(config, row.name) // it is what Redis has
		}
	}
	config["bind"], config["port"] = redisBind(s.Addr)
	if dir, err := filepath.Abs(s.Dir); err == nil {
		config["dir"] = dir // Redis shows the whole path
	}
	maps.Copy(config, s.announced())
	return config
}

// announced is the address that others are told, as Redis's settings of that. Tools
// read it there, or set it, which is fine as long as it is the same.
func (s *Settings) announced() map[string]string {
	host, port, _ := net.SplitHostPort(s.Advertise) // was checked when it was set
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
	bind, port, _ = net.SplitHostPort(addr) // was checked when it was set
	if bind == "" {
		bind = "* -::*"
	}
	return bind, port
}
