package admin

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"

	"coordd/commands/core"
	"coordd/resp"
)

// usualPage is enough bytes for the default sections of a small cluster.
const usualPage = 4 << 10

// page is an INFO being written.
type page struct {
	strings.Builder
	client *core.Client // who asked

	node func() Node // several sections need it, and it is read once
}

// line writes one field.
func (p *page) line(field string, value any) {
	text := append(append(make([]byte, 0, 128), field...), ':') // on the stack
	switch value := value.(type) {
	case string:
		text = append(text, value...)
	case int:
		text = strconv.AppendInt(text, int64(value), 10)
	case uint64:
		text = strconv.AppendUint(text, value, 10)
	default:
		text = append(text, fmt.Sprint(value)...)
	}
	p.Write(append(text, "\r\n"...))
}

// either picks the value of a field that has two.
func either[T any](condition bool, yes, no T) T {
	if condition {
		return yes
	}
	return no
}

// section is one part of INFO.
type section struct {
	name  string
	asked bool // shown only when it, or everything, is asked for
	write func(a *admin, p *page)
}

// sections are in the order in which Redis shows them; raft is coordd's own.
var sections = [...]section{
	{"Server", false, (*admin).infoServer},
	{"Clients", false, (*admin).infoClients},
	{"Memory", false, (*admin).infoMemory},
	{"Persistence", false, (*admin).infoPersistence},
	{"Stats", false, func(*admin, *page) {}}, // all from Config.Stats
	{"Replication", false, (*admin).infoReplication},
	{"CPU", false, (*admin).infoCPU},
	{"Modules", false, func(*admin, *page) {}}, // there are none
	{"Commandstats", true, (*admin).infoCommandStats},
	{"Errorstats", false, (*admin).infoErrorStats},
	{"Latencystats", true, (*admin).infoLatencyStats},
	{"Cluster", false, (*admin).infoCluster},
	{"Raft", false, (*admin).infoRaft},
	{"Keyspace", false, (*admin).infoKeyspace},
}

// info answers the sections that are named; those that nobody knows are left out.
func (a *admin) info(c *core.Client, args []string) resp.Reply {
	normal, all := len(args) == 1, false
	var named []string
	for _, arg := range args[1:] {
		switch word := strings.ToLower(arg); word {
		case "default":
			normal = true
		case "all", "everything":
			all = true
		default:
			named = append(named, word)
		}
	}
	p := page{client: c, node: sync.OnceValue(a.Node)}
	if normal || all {
		p.Grow(usualPage)
	}
	for _, s := range sectionsFor(c) {
		if !all && (!normal || s.asked) && !slices.ContainsFunc(named, func(word string) bool { return strings.EqualFold(word, s.name) }) {
			continue
		}
		if p.Len() > 0 {
			p.WriteString("\r\n")
		}
		p.WriteString("# " + s.name + "\r\n")
		s.write(a, &p)
		a.infoStats(&p, s.name)
	}
	return resp.Verbatim(p.String())
}

func (a *admin) infoCluster(p *page) {
	// redis-py's Cluster client refuses a node that reports 0.
	p.line("cluster_enabled", either(a.standalone(p.client), 0, 1))
}

func (a *admin) infoKeyspace(p *page) {
	const largest = 1<<63 - 1<<10 // the largest float64 that fits
	for db, c := range a.keysFor(p.client) {
		if c.Keys > 0 {
			average := int64(min(c.TotalTTL/float64(max(c.Expires, 1)), largest))
			fmt.Fprintf(p, "db%d:keys=%d,expires=%d,avg_ttl=%d,subexpiry=%d\r\n", db, c.Keys, c.Expires, average, c.Subexpiry)
		}
	}
}

func (a *admin) infoRaft(p *page) {
	st := a.Cluster.RaftStatus(p.client.TLS())
	p.line("raft_node_id", st.NodeID)
	p.line("raft_groups", len(st.Groups))
	for _, g := range st.Groups {
		fmt.Fprintf(p, "raft_group_%d:role=%s,term=%d,leader=%s,leader_addr=%s,applied=%d,commit=%d,first_log=%d,last_log=%d,snapshot=%d,log_time=%d,state_hash=%s,voters=%s,nonvoters=%s\r\n",
			g.ID, g.Role, g.Term, g.Leader, g.LeaderAddr, g.Applied, g.Commit, g.FirstLog, g.LastLog, g.Snapshot, g.LogTime, g.StateHash,
			strings.Join(g.Voters, "|"), strings.Join(g.NonVoters, "|"))
	}
	// Not a raft_group_0 line: programs take each of those lines for a data group.
	g := st.Registry
	p.line("raft_registry_role", g.Role)
	p.line("raft_registry_term", g.Term)
	p.line("raft_registry_leader", g.Leader)
	p.line("raft_registry_applied", g.Applied)
	p.line("raft_registry_commit", g.Commit)
	p.line("raft_registry_voters", strings.Join(g.Voters, "|"))
}
