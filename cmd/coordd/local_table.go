package main

import (
	"bytes"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"

	"coordd/server/standalone"
)

// clientSettings are those of the nodes' settings that the hints of coordd local depend on.
type clientSettings struct {
	masterName string
	password   bool // clients need one
	redirects  bool // the ordinary ports reply MOVED
	standalone bool // the ordinary ports hide Redis Cluster
}

func clientSettingsOf(cfg *standalone.Config) clientSettings {
	return clientSettings{
		masterName: cfg.Get("master-name"),
		password:   cfg.Get("requirepass") != "",
		redirects:  cfg.Get("redirect") == "yes",
		standalone: cfg.HidesCluster(),
	}
}

// printTable writes once, so that no log line of a node lands inside the table or the "ready" line.
func (o localOptions) printTable(w io.Writer, nodes []localNode, roles, urls []string) error {
	var text bytes.Buffer
	table := tabwriter.NewWriter(&text, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "node\trole\tclients\tpeers\tdata")
	for i, n := range nodes {
		data := n.dir
		if o.ephemeral {
			data = "in memory"
		}
		fmt.Fprintf(table, "%s\t%s\t%s\t%s\t%s\n", n.name, roles[i], n.clientAddr, n.peerAddr, data)
	}
	_ = table.Flush() // a bytes.Buffer does not fail
	running := firstRunning(roles)
	o.printPorts(&text, nodes, running)
	if len(urls) > 0 {
		fmt.Fprintln(&text, "dashboard:", strings.Join(urls, " "))
	}
	fmt.Fprintf(&text, "next: %s -p %d SET greeting hello\n", o.redisCLI(), o.port+running)
	fmt.Fprintln(&text, "ready")
	_, err := text.WriteTo(w)
	return err
}

// printPorts lists the ports of each kind. Below them are the kinds of client that should use
// them, each with a command for the node with the index running.
func (o localOptions) printPorts(w io.Writer, nodes []localNode, running int) {
	var ordinary, cluster, sentinel []int
	for i, n := range nodes {
		ordinary = append(ordinary, o.port+i)
		cluster = append(cluster, n.clusterPort)
		sentinel = append(sentinel, n.sentinelPort)
	}
	hasClusterPorts, hasSentinelPorts := cluster[running] > 0, sentinel[running] > 0
	forCluster := func(port int) {
		fmt.Fprintf(w, "  for Cluster clients: %s --cluster info %s\n", o.redisCLI(), loopbackAddr(port))
	}
	forSentinel := func(port int) {
		fmt.Fprintf(w, "  for Sentinel clients: %s -p %d SENTINEL GET-MASTER-ADDR-BY-NAME %s\n", o.redisCLI(), port, o.clients.masterName)
	}

	fmt.Fprintln(w, "client ports:", joinPorts(ordinary))
	if !o.clients.redirects {
		fmt.Fprintf(w, "  for plain clients: %s -p %d DBSIZE\n", o.redisCLI(), ordinary[running])
	}
	if !hasClusterPorts && !o.clients.standalone {
		forCluster(ordinary[running])
	}
	if hasSentinelPorts {
		fmt.Fprintln(w, "sentinel ports:", joinPorts(sentinel))
		forSentinel(sentinel[running])
	} else {
		forSentinel(ordinary[running])
	}
	if hasClusterPorts {
		fmt.Fprintln(w, "cluster ports:", joinPorts(cluster))
		forCluster(cluster[running])
	}
}

func joinPorts(ports []int) string {
	words := make([]string, len(ports))
	for i, port := range ports {
		words[i] = strconv.Itoa(port)
	}
	return strings.Join(words, " ")
}

// redisCLI returns that program with the flags that the nodes require.
func (o localOptions) redisCLI() string {
	command := "redis-cli"
	if o.tls {
		command += " --tls --cacert " + shellWord(o.certificate().file)
	}
	if o.clients.password {
		command += " --askpass"
	}
	if o.clients.redirects {
		command += " -c"
	}
	return command
}

var plainShellWord = regexp.MustCompile(`^[\w./:@%+,=-]+$`)

// shellWord quotes text for a POSIX shell, if that is needed.
func shellWord(text string) string {
	if plainShellWord.MatchString(text) {
		return text
	}
	return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
}

func firstRunning(roles []string) int {
	return max(0, slices.IndexFunc(roles, func(role string) bool { return role != roleEnded }))
}
