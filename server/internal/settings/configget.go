package settings

import (
	"maps"
	"net"
	"path/filepath"
	"strconv"

	"coordd/frontend/config"
)

// RedisConfig returns a new map of the settings under their CONFIG GET names.
func (s Settings) RedisConfig() map[string]string {
	shown := map[string]string{}
	for _, row := range s.rows() {
		_, given := s.Runtime[row.name]
		if value := row.show(); value != "" || given || config.Lookup(row.name).Default == "" { // otherwise the declared default applies
			shown[row.redisName()] = value
		}
	}
	shown["cluster-enabled"] = "no" // like redis_mode: no client needs Cluster support
	shown["bind"], shown["port"] = redisBind(s.Addr)
	if s.Bind != "" {
		shown["bind"] = s.Bind
	}
	if dir, err := filepath.Abs(s.Dir); err == nil {
		shown["dir"] = dir // Redis shows the whole path
	}
	if !s.Durable() {
		shown["appendonly"] = "no"
	}
	maps.Copy(shown, s.announced())
	return shown
}

// announced returns the advertised addresses as Redis's cluster-announce settings.
func (s *Settings) announced() map[string]string {
	host, port, _ := net.SplitHostPort(s.Advertise) // already validated
	_, busPort, _ := net.SplitHostPort(s.PeerAdvertise)
	if s.PlainPort() == 0 {
		port = "0"
	}
	shown := map[string]string{
		"cluster-announce-port": port, "cluster-announce-tls-port": strconv.Itoa(s.AnnouncedTLSPort()), "cluster-announce-bus-port": busPort,
		"cluster-announce-ip": host, "cluster-announce-hostname": "", "cluster-preferred-endpoint-type": "ip",
	}
	if net.ParseIP(host) == nil {
		shown["cluster-announce-ip"], shown["cluster-announce-hostname"] = "", host
		shown["cluster-preferred-endpoint-type"] = "hostname"
	}
	return shown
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
