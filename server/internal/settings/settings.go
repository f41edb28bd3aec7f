// Package settings reads and validates a node's settings. It declares those that are fixed at
// startup, and takes the others from package config.
package settings

import (
	"cmp"
	"log/slog"
	"slices"
	"sync"
	"time"

	"coordd/frontend/acl"
	"coordd/frontend/config"
	"coordd/ring"
)

// Defaults of addr and dir.
const (
	DefaultAddr = "127.0.0.1:6379"
	DefaultDir  = "./coordd-data"
)

// Settings is the validated configuration of a node, made by Values.Parse. The table below
// documents each field.
type Settings struct {
	Addr          string // HOST:PORT to listen on for clients
	PeerAddr      string // HOST:PORT to listen on for other nodes
	Advertise     string // HOST:PORT that clients are told; never a wildcard
	PeerAdvertise string // HOST:PORT that other nodes are told; never a wildcard
	Dir           string // data directory
	Ephemeral     string // "yes" or "no"
	Config        string // the config file that was read, or ""

	HTTP
	DNS
	AdvertiseLocal bool // each client is told the host that it connected to, not that of Advertise

	ClusterPorts
	ClusterEnabled string // "yes" or "no"; see Standalone
	SentinelPorts

	HasPeerSettings bool     // an operator has given a peer address, a join list or peer authentication
	BootstrapExpect int      // voters of a new cluster; 0: join one that exists
	Join            []string // peer addresses, HOST:PORT
	Groups          int      // groups that hold keys
	MasterName      string
	SelfRepair      string        // "yes" or "no"
	LeaveOnShutdown string        // "yes" or "no"
	RemoveDeadAfter time.Duration // 0: never

	Placement

	TLSPort         int    // on the host of Addr; 0: none
	AnnounceTLSPort int    // advertised to clients; 0: TLSPort
	TLSCluster      string // "yes" or "no": peers authenticate with certificates
	ExternalTLS     ExternalTLS
	SecretFile      string
	Secrets         []string // lines of SecretFile or cluster-secret; see WithoutComments

	Requirepass     string // "" where clients need no password; already read from RequirepassFile
	RequirepassFile string
	ACLFile         string
	Users           []acl.Declaration // from user directives
	RequestTimeout  time.Duration
	Reads           string // "quorum", "lease" or "stale"
	Redirect        string // "yes" or "no"

	RaftLog          string // "wal" or "bolt"
	SnapshotEntries  int
	SnapshotBytes    int64
	HeartbeatTimeout time.Duration
	ElectionTimeout  time.Duration
	LogLevel         string // "debug", "info", "warn" or "error"

	DefaultSnapshotEntries, DefaultSnapshotBytes bool // the user has not set them

	Backups Backups
	Sockets
	Process

	Runtime map[string]string // initial values of the settings that package config declares

	Redis      RedisFiles
	Replicated map[string]string // the part of Runtime that the operator gave, and that CONFIG SET changes on all nodes
}

// setting is one row of the table from which flags, variables, config-file
// keys, help and CONFIG GET are all derived.
type setting struct {
	name         string // the flag is --name, the config-file key name, the variable envName(name)
	redis        string // CONFIG GET name, if different
	syntax       string // what a value looks like, for help
	defaultValue string // if empty, doc describes the default
	field
	doc string
}

// section is a heading of the help page and the rows under it.
type section struct {
	title string
	rows  []setting
}

// sections lists every setting there is, tied to the fields of s.
func (s *Settings) sections() []section {
	return []section{
		{"Addresses and data", append(s.addressRows(), s.socketRows()...)},
		{"Cluster", s.clusterRows()},
		{"Replica placement", s.placementRows()},
		{"Clients", s.clientRows()},
		{"Redis Cluster clients", s.clusterPortRows()},
		{"Sentinel clients", s.sentinelPortRows()},
		{"TLS and peer authentication", s.tlsRows()},
		{"Monitoring", s.httpRows()},
		{"Service discovery", s.dnsRows()},
		{"Log, snapshots and elections", s.raftRows()},
		{"Backups", s.backupRows()},
		{"Logging and process", s.processRows()},
		{"Other Redis settings", s.runtimeRows(config.Other)},
	}
}

// rows is sections without the headings.
func (s *Settings) rows() []setting {
	var parts [][]setting
	for _, part := range s.sections() {
		parts = append(parts, part.rows)
	}
	return slices.Concat(parts...)
}

// declaredRows is for names and defaults. The rows' fields must not be used.
var declaredRows = sync.OnceValue(new(Settings).rows)

func (s *Settings) addressRows() []setting {
	return []setting{
		{"addr", "", "HOST:PORT", DefaultAddr, listenAddress(&s.Addr),
			"Address to serve clients on. Remote clients need a password (requirepass) or protected-mode no. A wildcard host " +
				"(0.0.0.0, [::] or empty) requires advertise and peer-advertise, except on a single node. A host name is waited for " +
				"until it resolves to this machine. Port 0 disables the plain port, leaving only tls-port."},
		{"dir", "", "DIR", DefaultDir, text(&s.Dir),
			"Data directory for the log, snapshots and node identity. It is created if missing and used by one node at a time. A node " +
				"that loses it must rejoin as a new node."},
		{"ephemeral", "", "yes|no", "no", oneOf(&s.Ephemeral, "yes", "no"),
			"For tests: keep everything in memory, so that it is lost when the node stops, and accept DEBUG FAST-FORWARD. The data " +
				"directory is neither read nor created. Ephemeral and durable nodes cannot be in one cluster."},
		{"peer-addr", "", "HOST:PORT", "", address(&s.PeerAddr, mayBeWildcard),
			"Address to serve other nodes on. A non-loopback address requires cluster-secret-file or tls-cluster. Default: the host " +
				"of addr, with its port (or tls-port) plus 10000; 127.0.0.1 for a single node on a wildcard host."},
		{"advertise", "", "HOST:PORT", "", address(&s.Advertise, mustBeDialable),
			"Address that clients are told to connect to. It may be a host name but not a wildcard. Default: addr, with tls-port if " +
				"its port is 0; for a single node on a wildcard host, the address that each client connected to."},
		{"peer-advertise", "", "HOST:PORT", "", address(&s.PeerAdvertise, mustBeDialable),
			"Address that other nodes are told to connect to. A host name is resolved on every dial; wildcards are rejected. Default: " +
				"peer-addr."},
		{"config", "", "FILE", "", text(&s.Config),
			"Config file in redis.conf syntax, which may also be given as the first argument; the argument - reads standard input. " +
				"Redis directives are accepted in it and as flags (see docs/operations/CONFIGURATION.md). Default: none."},
	}
}

func (s *Settings) clusterRows() []setting {
	return slices.Concat([]setting{
		{"bootstrap-expect", "", "N", "", integer(&s.BootstrapExpect, 1, MaxVoters),
			"Number of nodes that bootstrap a new cluster together, 1 to 9. Give all of them the same value and join list, or they " +
				"may form separate clusters. Used only with an empty data directory, and by remove-dead-after. Default: 1 without join; " +
				"with join, the node joins an existing cluster."},
		{"join", "", "HOST:PEERPORT,...", "", addressList(&s.Join),
			"Comma-separated peer addresses of the cluster, which may include this node's own. Needed only with an empty data " +
				"directory. Default: none."},
		{"self-repair", "", "yes|no", "no", oneOf(&s.SelfRepair, "yes", "no"),
			"Rejoin under a new id after losing the data directory. The member with this node's peer address is replaced once it is " +
				"gone and the others have a quorum; until then the node waits. A new cluster is bootstrapped only if every node in join " +
				"is up and empty. leave-on-shutdown and remove-dead-after turn this on too."},
		{"leave-on-shutdown", "", "yes|no", "no", oneOf(&s.LeaveOnShutdown, "yes", "no"),
			"Remove this node from the cluster when it is stopped gracefully, after its replicas have been copied. For nodes that are " +
				"replaced instead of restarted: a node that has left cannot use its data directory again. The last node stays a member."},
		{"remove-dead-after", "", "DURATION", "0s", duration(&s.RemoveDeadAfter, 0, 365*24*time.Hour),
			"Remove a member that has been unreachable for this long; 0 for never. At least bootstrap-expect members must be up, or 3 " +
				"if only join is set. The values on the leader of group 0 apply."},
		{"groups", "", "N", "1", integer(&s.Groups, 1, ring.MaxGroups),
			"Number of Raft groups that a new cluster shards keys over, 1 to 64; change it later with coordd cluster reshard. More " +
				"groups spread data and writes over more nodes, but commands and pipelines that span groups are slower, and Cluster " +
				"clients need hash tags for atomic operations."},
		{"master-name", "", "NAME", "mymaster", name(&s.MasterName),
			"Master name for Sentinel clients. It may contain letters, digits, dots, hyphens and underscores."},
	}, s.runtimeRows(config.Limits))
}

func (s *Settings) clientRows() []setting {
	return slices.Concat([]setting{
		{"requirepass", "", "PASSWORD", "", text(&s.Requirepass),
			"Password of the default user, until CONFIG SET or ACL SETUSER changes it. Other local users can read the command line, " +
				"so prefer requirepass-file, the config file or the environment. Default: no password."},
		{"requirepass-file", "", "FILE", "", text(&s.RequirepassFile),
			"File with the requirepass password on a single line, read at startup. Default: none."},
		{"aclfile", "", "FILE", "", text(&s.ACLFile),
			"File of users in ACL LIST format, for ACL LOAD and ACL SAVE. It is read at startup; if the cluster has stored users, only " +
				"the lines edited since the last start apply. Default: none."},
	}, s.runtimeRows(config.Connections), []setting{
		{"request-timeout", "", "DURATION", "10s", duration(&s.RequestTimeout, 100*time.Millisecond, 10*time.Minute),
			"How long a command waits for a leader or quorum before it fails, 100ms to 10m. If it is shorter than an election, " +
				"clients see errors during failover."},
		{"reads", "", "quorum|lease|stale", "quorum", oneOf(&s.Reads, "quorum", "lease", "stale"),
			"Read consistency. quorum confirms reads with a majority and is linearizable. lease saves that round trip but assumes " +
				"bounded clock drift. stale reads local state, however old."},
		{"redirect", "", "yes|no", "no", oneOf(&s.Redirect, "yes", "no"),
			"Reply with MOVED when another node leads a key's group, as Redis Cluster does. This saves cluster clients a hop and " +
				"breaks other clients. With several groups, all client ports then act as cluster-port. With no, every node accepts every command " +
				"on its ordinary port; the cluster port still replies MOVED after a leader change or a slot move."},
	}, s.runtimeRows(config.Sessions), s.runtimeRows(config.Buffers))
}

func (s *Settings) raftRows() []setting {
	return slices.Concat([]setting{
		{"raft-log", "", "wal|bolt", "wal", oneOf(&s.RaftLog, "wal", "bolt"),
			"Storage format of the Raft log. wal is faster. It cannot be changed for an existing data directory."},
		{"snapshot-entries", "", "N", "16384", integer(&s.SnapshotEntries, 1, 1<<30),
			"Snapshot a group and compact its log after this many entries. Unless it is set, this is only a minimum, and the interval " +
				"grows with the data. A snapshot also follows 5 s spent applying entries, or a second per 32 MB of data if that is longer."},
		{"snapshot-bytes", "", "SIZE", "64mb", size(&s.SnapshotBytes, 1<<10),
			"Snapshot a group and compact its log after this many bytes; at least 1kb. Unless it is set, this is only a minimum, " +
				"and the interval grows with the data."},
	}, s.runtimeRows(config.Disk), []setting{
		{"heartbeat-timeout", "", "DURATION", "500ms", duration(&s.HeartbeatTimeout, 10*time.Millisecond, time.Minute),
			"Time without contact from the leader before a follower starts an election, 10ms to 1m. Lower values replace a frozen or " +
				"powered-off leader faster, but cause needless elections on slow disks or networks. A crashed leader is replaced at once, " +
				"except with reads lease. Use the same value on all nodes."},
		{"election-timeout", "", "DURATION", "500ms", duration(&s.ElectionTimeout, 10*time.Millisecond, time.Minute),
			"Time before a candidate retries an election, from heartbeat-timeout to 1m. The default follows a higher heartbeat-timeout. " +
				"It grows by itself, up to eightfold, on slow disks and while elections keep failing. Use the same value on all nodes."},
	})
}

// Durable reports whether the node uses its data directory.
func (s *Settings) Durable() bool { return s.Ephemeral != "yes" }

// Level returns log-level as a slog level.
func (s Settings) Level() slog.Level { return ParseLevel(s.LogLevel) }

// ParseLevel converts a value of log-level, or of Redis's loglevel.
func ParseLevel(name string) slog.Level {
	var l slog.Level
	if err := l.UnmarshalText([]byte(cmp.Or(redisWords["log-level"][name], name))); err != nil {
		return slog.LevelWarn
	}
	return l
}

// Description documents one setting.
type Description struct{ Section, Name, Variable, Syntax, Default, Doc string }

// Describe lists all settings in the order of the help page.
func Describe() (all []Description) {
	for _, part := range new(Settings).sections() {
		for _, row := range part.rows {
			all = append(all, Description{part.title, row.name, envName(row.name), row.syntax, row.defaultValue, row.help()})
		}
	}
	return all
}
