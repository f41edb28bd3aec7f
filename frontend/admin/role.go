package admin

import (
	"cmp"
	"math"
	"strconv"
	"strings"
	"time"

	"coordd/commands/core"
	"coordd/commands/trait"
	"coordd/internal/resputil"
	"coordd/resp"
	"coordd/ring"
)

func (a *admin) server() []core.Spec {
	return []core.Spec{
		{Name: "info", Arity: -1, Flags: always | core.Dangerous | core.NonDeterministic | core.AllShards, Traits: trait.ShowsApplied, Since: "1.0.0", Syntax: "[section [section ...]]", Summary: "Returns information and statistics about this node.", Conn: a.info},
		{Name: "lolwut", Arity: -1, Flags: core.Read | core.Fast, Since: "5.0.0", Syntax: "[VERSION version]", Summary: "Returns the version, without artwork.", Conn: a.lolwut},
		{Name: "role", Arity: 1, Flags: local | core.Fast | core.Dangerous, Categories: []string{"admin"}, Since: "2.8.12", Summary: "Returns master if this node leads the first Raft group, and otherwise slave.", Conn: a.role},
		{Name: "time", Arity: 1, Flags: always | core.Fast | core.NonDeterministic, Since: "2.6.0", Summary: "Returns the cluster's wall time.", Conn: a.time},
	}
}

func (a *admin) generic() []core.Spec {
	return []core.Spec{
		{Name: "wait", Arity: 3, Flags: core.AllShards, Traits: trait.NeedsQuorum, Categories: []string{"connection"}, Since: "3.0.0", Syntax: "numreplicas timeout", Summary: "Waits for copies of this connection's writes on nodes that are up, and returns their number less one.", Conn: a.wait},
		{Name: "waitaof", Arity: 4, Flags: core.NoScript | core.AllShards, Traits: trait.NeedsQuorum, Categories: []string{"connection"}, Since: "7.2.0", Syntax: "numlocal numreplicas timeout", Summary: "Like WAIT, but also reports that the writes are on disk.", Conn: a.waitAOF},
	}
}

func (a *admin) clusterTime() time.Time {
	if a.WallTime == nil {
		return a.Now()
	}
	return a.WallTime()
}

func (a *admin) time(*core.Client, []string) resp.Reply {
	now := a.clusterTime()
	return resp.Array(
		resp.Bulk(strconv.FormatInt(now.Unix(), 10)),
		resp.Bulk(strconv.Itoa(now.Nanosecond()/1000)),
	)
}

// role answers in the form for a master on the leader of the first group of
// keys, and in that for a replica elsewhere.
func (a *admin) role(c *core.Client, _ []string) resp.Reply {
	if c.OnSentinelPort() {
		return resp.Array(resp.Bulk("sentinel"), resp.Array(resp.Bulk(a.MasterName)))
	}
	st, asMaster := a.actualStatus(c), a.reportsMaster(c)
	following := st.HasLeader && !st.LeaderLink.Syncing
	if asMaster && !st.Leads && !following {
		return errNoRole
	}
	offset := int64(st.Offset)
	if !st.Leads && !asMaster {
		link := "connected"
		if st.LeaderAddr == "" {
			link = "connect"
		} else if st.LeaderLink.Syncing {
			link = "sync"
		}
		host, port := ring.Node{ClientAddr: cmp.Or(st.LeaderAddr, st.StandInAddr)}.Client()
		return resp.Array(resp.Bulk("slave"), resp.Bulk(host), resp.Int(int64(port)), resp.Bulk(link), resp.Int(offset))
	}
	replicas := []resp.Reply{}
	for _, r := range st.Replicas {
		host, port := ring.Node{ClientAddr: r.Addr}.Client()
		replicas = append(replicas, resp.Array(
			resp.Bulk(host), resp.Bulk(strconv.Itoa(port)), resp.Bulk(strconv.FormatUint(r.Offset, 10))))
	}
	return resp.Array(resp.Bulk("master"), resp.Int(offset), resp.Array(replicas...))
}

// errNoRole replaces a master's reply, which cannot show that the link to the leader is down. The client
// packages of all releases would otherwise stay with a node that is cut off.
var errNoRole = resp.Error("CLUSTERDOWN no leader is in contact with this node, or it is still catching up")

func (a *admin) wait(c *core.Client, args []string) resp.Reply {
	wanted, ok := core.ParseInt(args[1])
	if !ok {
		return resputil.ErrNotInteger
	}
	return a.awaitReplicas(c, wanted, args[2])
}

// waitAOF counts one copy as the local one, at any node. A node acknowledges only what is on its disk.
func (a *admin) waitAOF(c *core.Client, args []string) resp.Reply {
	local, ok := core.ParseInt(args[1])
	switch {
	case !ok:
		return resputil.ErrNotInteger
	case local < 0 || local > 1:
		return errZeroOrOne
	}
	wanted, ok := core.ParseInt(args[2])
	if !ok || wanted < 0 {
		return errNotPositive
	}
	replicas := a.awaitReplicas(c, wanted, args[3])
	if replicas.IsError() {
		return replicas
	}
	return resp.Array(resp.Int(1), replicas)
}

func (a *admin) awaitReplicas(c *core.Client, wanted int64, timeoutArg string) resp.Reply {
	const longest = int64(math.MaxInt64 / time.Millisecond)
	if refusal := checkTimeout(timeoutArg); refusal.IsError() {
		return refusal
	}
	timeout, _ := core.ParseInt(timeoutArg)
	replicas, refusal := a.Replicas(c, wanted, time.Duration(min(timeout, longest))*time.Millisecond)
	if refusal.IsError() {
		return refusal
	}
	return resp.Int(replicas)
}

func checkTimeout(arg string) resp.Reply {
	timeout, ok := core.ParseInt(arg)
	switch {
	case !ok:
		return errTimeout
	case timeout < 0:
		return errTimeoutBelow
	}
	return resp.Reply{}
}

func (a *admin) lolwut(_ *core.Client, args []string) resp.Reply {
	if len(args) > 2 && strings.EqualFold(args[1], "VERSION") {
		if _, ok := core.ParseInt(args[2]); !ok {
			return resputil.ErrNotInteger
		}
	}
	return resp.Verbatim("Redis ver. " + RedisVersion + " (coordd " + a.Node().Version + ")\n")
}
