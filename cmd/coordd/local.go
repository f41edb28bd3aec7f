package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"coordd/cmd/coordd/internal/remote"
	"coordd/resp"
	"coordd/ring"
	"coordd/server/standalone"
)

// localOptions are the flags of `coordd local`.
type localOptions struct {
	ephemeral bool
	nodes     int
	groups    int
	port      int
	dir       string
	tls       bool
	clients   clientSettings
	extra     []string // settings for every node, as flags of coordd serve

	wantedGroups int // the value of --groups if it was given, or 0

	httpPort, sentinelPort int // the first ones to try; 0: none

	readyWithin time.Duration // from the start of the nodes to their first leaders
	stopWithin  time.Duration // from SIGTERM to SIGKILL
}

// ownSettings are those that coordd local decides for each node.
var ownSettings = []string{"addr", "peer-addr", "advertise", "peer-advertise", "dir", "bootstrap-expect", "join", "groups", "tls-port", "cluster-announce-tls-port",
	"cluster-port", "cluster-tls-port", "advertise-cluster-port", "advertise-cluster-tls-port",
	"sentinel-port", "sentinel-tls-port", "advertise-sentinel-port", "advertise-sentinel-tls-port", "http-addr", "bind", "port", "daemonize", "pidfile", "unixsocket"}

// nodePrefix begins the name of every local node, and of its folder.
const nodePrefix = "node-"

// roleEnded is the role in the table of a node whose process has exited.
const roleEnded = "ended"

// localNode is the place of one node of a local cluster.
type localNode struct {
	name       string
	clientAddr string
	peerAddr   string
	dir        string

	clusterPort  int    // 0: none
	sentinelPort int    // 0: none
	httpAddr     string // "": none
}

func localCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "local [flags] [-- SETTINGS]", Short: "Run a multi-node cluster on this machine", Long: localHelp,
		RunE: func(cmd *cobra.Command, _ []string) error {
			o, err := parseLocal(cmd)
			if err != nil {
				return err
			}
			return o.run(cmd.Context(), cmd.OutOrStdout(), cmd.ErrOrStderr())
		},
	}
	// Numbers are strings here because pflag would read a leading zero as octal.
	flags := cmd.Flags()
	flags.String("nodes", "3", "run `N` nodes, 1 to 9; without it, an existing cluster keeps its size")
	flags.String("groups", "1", "shard a new cluster over `N` Raft groups, 1 to 64")
	flags.String("replicas", "all", "keep each group on `N` nodes, unless the cluster already has a number")
	flags.String("port", remote.LocalPort, "first client `PORT` on 127.0.0.1; peer ports are 10000 higher")
	flags.String("http-port", "9379", "serve dashboards and metrics on free ports from `PORT` on; 0 for none")
	flags.String("sentinel-port", "29379", "serve Sentinel clients on free ports from `PORT` on; 0 for none")
	flags.String("dir", "./coordd-local", "keep the nodes' data directories in `DIR`")
	flags.String("log-format", "text", "write all output in `FORMAT`, text or json")
	flags.Bool("tls", false, "serve clients over TLS only, with a new self-signed certificate")
	return cmd
}

// parseLocal validates the parsed flags and arguments of coordd local.
func parseLocal(cmd *cobra.Command) (localOptions, error) {
	const maxPort = 65535 - standalone.PeerPortOffset
	value := func(name string) string { return cmd.Flag(name).Value.String() }
	o := localOptions{dir: value("dir"), tls: value("tls") == "true", readyWithin: 60 * time.Second, stopWithin: 10 * time.Second}
	args := cmd.Flags().Args()
	if dash := cmd.ArgsLenAtDash(); dash >= 0 {
		args, o.extra = args[:dash], args[dash:]
	}
	number := func(name string, p *int, limit int) (err error) {
		if *p, err = strconv.Atoi(value(name)); err != nil || *p < 1 || *p > limit {
			return usageError{fmt.Errorf("--%s: %q is not an integer from 1 to %d", name, value(name), limit)}
		}
		return nil
	}
	err := cmp.Or(noArguments(cmd, args), number("nodes", &o.nodes, standalone.MaxVoters),
		number("groups", &o.groups, ring.MaxGroups), number("port", &o.port, maxPort))
	if value("http-port") != "0" {
		err = cmp.Or(err, number("http-port", &o.httpPort, 65535))
	}
	if value("sentinel-port") != "0" {
		err = cmp.Or(err, number("sentinel-port", &o.sentinelPort, 65535))
	}
	if err != nil {
		return o, err
	}
	for _, name := range []string{"log-format", "replicas"} {
		if cmd.Flags().Changed(name) {
			o.extra = append([]string{"--" + name, value(name)}, o.extra...)
		}
	}
	extra, err := parseServeFlags(o.extra)
	o.ephemeral = strings.EqualFold(flagOrEnv(extra, "ephemeral"), "yes")
	if !cmd.Flags().Changed("nodes") {
		o.nodes = o.resumedNodes()
	}
	if cmd.Flags().Changed("groups") {
		o.wantedGroups = o.groups
	}
	if o.port+o.nodes-1 > maxPort {
		return o, usageError{fmt.Errorf("--port: %d is too high for %d nodes and their peer ports", o.port, o.nodes)}
	}
	if !configuresLogging(extra) {
		o.extra = append([]string{"--log-level", "warn"}, o.extra...)
	}
	for _, name := range ownSettings {
		if _, given := extra[name]; given {
			if cmd.Flag(name) != nil {
				return o, usagef(cmd, "--%s: coordd local sets this for each node, so give it before --", name)
			}
			return o, usagef(cmd, "--%s: coordd local sets this for each node", name)
		}
	}
	return o, err
}

// flagOrEnv returns a setting from flags or the environment, without reading a config file.
func flagOrEnv(flags map[string]string, name string) string {
	return cmp.Or(flags[name], os.Getenv("COORDD_"+strings.ToUpper(strings.ReplaceAll(name, "-", "_"))))
}

// configuresLogging reports whether the user may have chosen a log level, or wants the log for
// a file or a program. The nodes then log as coordd serve does.
func configuresLogging(flags map[string]string) bool {
	given := func(name string) bool { return flagOrEnv(flags, name) != "" }
	return slices.ContainsFunc([]string{"log-level", "loglevel", "logfile", "config", "include"}, given) ||
		strings.EqualFold(flagOrEnv(flags, "log-format"), "json")
}

func (o localOptions) layout() []localNode {
	nodes := make([]localNode, o.nodes)
	for i := range nodes {
		name := nodePrefix + strconv.Itoa(i+1)
		nodes[i] = localNode{
			name:       name,
			clientAddr: net.JoinHostPort("127.0.0.1", strconv.Itoa(o.port+i)),
			peerAddr:   net.JoinHostPort("127.0.0.1", strconv.Itoa(o.port+i+standalone.PeerPortOffset)),
			dir:        filepath.Join(o.dir, name),
		}
	}
	return nodes
}

// serveArgs is the command line of one node. Everything that differs between
// nodes is given as a flag, which no variable or config file can override.
func (o localOptions) serveArgs(node localNode, all []localNode) []string {
	var peers []string
	for _, n := range all {
		peers = append(peers, n.peerAddr)
	}
	args := slices.Concat([]string{"serve"}, o.clientArgs(node), []string{
		"--advertise", node.clientAddr,
		"--dir", node.dir,
		"--bootstrap-expect", strconv.Itoa(len(all)),
		"--groups", strconv.Itoa(o.groups),
	})
	if node.clusterPort > 0 {
		args = append(args, "--cluster-port", strconv.Itoa(node.clusterPort))
	}
	args = append(args, "--sentinel-port", strconv.Itoa(node.sentinelPort))
	if len(all) > 1 { // a single node with peer settings would first listen for a cluster
		args = append(args, "--peer-addr", node.peerAddr, "--peer-advertise", node.peerAddr, "--join", strings.Join(peers, ","))
	}
	return slices.Concat(args, o.httpArgs(node), o.extra)
}

func (o localOptions) run(ctx context.Context, stdout, stderr io.Writer) error {
	nodes := o.layout()
	groups, err := existingGroups(o.durable(nodes))
	if err != nil {
		return err
	}
	if groups > 0 {
		o.groups = groups
	}
	if err := o.assignClusterPorts(nodes); err != nil {
		return err
	}
	release, err := o.assignHTTPPorts(nodes)
	if err != nil {
		return err
	}
	defer release()
	releaseSentinel, err := o.assignSentinelPorts(nodes)
	if err != nil {
		return err
	}
	defer releaseSentinel()
	// One line here is better than the same line from every node.
	cfg, err := loadConfig(o.serveArgs(nodes[0], nodes)[1:])
	if err != nil {
		return err
	}
	o.clients = clientSettingsOf(cfg)
	if cfg.Get("daemonize") == "yes" || cfg.Get("pidfile") != "" || cfg.Get("unixsocket") != "" { // from a file written for one server
		o.extra = append([]string{"--daemonize=no", "--pidfile=", "--unixsocket="}, o.extra...)
	}
	return cfg.FormatError(o.supervise(ctx, cfg, nodes, groups > 0, stdout, stderr))
}

// supervise runs the nodes until ctx ends. resumed says that their cluster already exists.
func (o localOptions) supervise(ctx context.Context, cfg *standalone.Config, nodes []localNode, resumed bool, stdout, stderr io.Writer) error {
	if err := o.preflight(nodes); err != nil {
		return err
	}
	if len(nodes) > 1 && !cfg.AuthenticatesPeers() {
		cleanUp, err := o.makeSecret()
		if err != nil {
			return err
		}
		defer cleanUp()
	}
	watch := clusterWatch{nodes: nodes, groups: o.groups, password: cfg.Get("requirepass"), dial: resp.Dial}
	if o.tls {
		if err := o.certificate().renew(); err != nil {
			return err
		}
		watch.dial = o.certificate().dial
	}
	// A child that is to die with this process dies with the thread that started
	// it: keep that thread until no child is left.
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	out := &console{out: stderr, json: cfg.Get("log-format") == "json"}
	// The table replaces the banner that a node prints to standard output. Its log may go there too.
	out.withStdout = strings.HasPrefix(cfg.Get("logfile"), "/dev/") || strings.HasPrefix(cfg.Get("logfile"), "/proc/")
	supervisor, err := startSupervisor(nodes, func(n localNode) []string { return o.serveArgs(n, nodes) }, o.ephemeral, out)
	if err != nil {
		return err
	}
	defer supervisor.stop(o.stopWithin)
	supervisor.forwardSIGHUP(ctx)
	if resumed { // a cluster that has been founded goes on without one that cannot start
		supervisor.spare = (len(nodes) - 1) / 2
	}
	watch.lost = func(name string) bool { _, lost := supervisor.lost.Load(name); return lost }

	roles, err := supervisor.during(ctx, o.readyWithin, watch.awaitMasters)
	if ctx.Err() != nil {
		return nil
	}
	if err != nil {
		return err
	}
	if resumed {
		o.noteGroups(ctx, watch, nodes[firstRunning(roles)], out)
	}
	urls := dashboardURLs(nodes, cfg.Get("http-tls") == "yes")
	if out.json {
		o.logReady(stdout, nodes, roles, urls)
	} else if err := o.printTable(stdout, nodes, roles, urls); err != nil {
		return err
	}
	return supervisor.watch(ctx)
}
