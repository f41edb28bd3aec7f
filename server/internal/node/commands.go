package node

import (
	"context"
	"log/slog"
	"slices"
	"time"

	"coordd/commands"
	"coordd/commands/admin"
	"coordd/commands/changes"
	"coordd/commands/config"
	"coordd/commands/evict"
	"coordd/commands/move"
	"coordd/commands/script"
	"coordd/commands/session"
	"coordd/server/internal/shared"
)

// commandTable joins the commands of all packages.
func (n *Node) commandTable() (*commands.Table, error) {
	own, err := admin.Groups(admin.Config{
		Table:   func() *commands.Table { return n.table },
		Clients: n.clients.All,
		Unblock: n.blocker.Unblock,
		Users:   n.users,
		Cluster: clusterView{n},
		Node:    n.nodeInfo,
		Keys:    n.keys,
		Read:    n.readKey,
		Pauses:  n.pauses, Statistics: n.observed,
		Save: n.saveAll,
		Stop: n.shutDown,
		Now:  time.Now,

		Scoped:        scopedView{n},
		Standalone:    standaloneClients(&n.settings),
		RemoteClients: n.remoteClients,
		BlockingKeys:  n.blocker.BlockingKeys,
		CachedBytes:   n.cachedBytes,
		Keyspace:      n.keyCounts,
		SetSampler:    func(sample func(admin.Node)) { n.info.sample = sample },
		SharedProcess: n.opts.GC == nil,
		WallTime:      n.wallTime,
		DebugCommand:  func() string { return n.live.Get("enable-debug-command") },
	})
	if err != nil {
		return nil, err
	}
	discoveryCommands, err := n.discoveryCommands()
	if err != nil {
		return nil, err
	}
	scripting, err := n.scripting()
	if err != nil {
		return nil, err
	}
	settings, err := config.Groups(config.Config{
		Table:    func() *commands.Table { return n.table },
		Settings: n.live, Decide: n.proposeShared, SetPassword: n.users.SetPassword, Still: n.reauthorize, Prepare: n.prepare, Rewrite: n.settings.Rewrite, ResetStats: n.resetStats,
		PrepareShared: n.prepareShared, PrepareValue: n.prepareValue,
	})
	if err != nil {
		return nil, err
	}
	own = append(own, shared.Commands(func() *commands.Table { return n.table }))
	own = append(own, n.syncCommands()...)
	own = append(own, move.Commands(func() *commands.Table { return n.table }))
	own = append(own, scriptFlagCommands())
	eviction := evict.Groups(func() *commands.Table { return n.table }, script.Source)
	return commands.NewTable(slices.Concat(commands.DataGroups(), []commands.Group{session.Transactions(), n.backupCommands(), changes.Commands(), n.leaseCommands()}, n.hub.Groups(), n.blocker.Groups(), n.tracker.Groups(), shared.Guard(n.users.Groups()), own, discoveryCommands, scripting, shared.Guard(settings), eviction, n.observed.Groups())...), nil
}

// scripting returns the script and function commands.
func (n *Node) scripting() ([]commands.Group, error) {
	levels := [...]slog.Level{slog.LevelDebug, slog.LevelDebug, slog.LevelInfo, slog.LevelWarn}
	return script.Groups(script.Config{
		Undeclared: n.countUndeclared,
		Kill:       func() (scripts, logged int) { return n.scripts.killEverywhere(n.running, n.raft) },
		Observer:   n.observed,
		Evicted:    func() { n.info.evictedScripts.Add(1) },
		Table:      func() *commands.Table { return n.table },
		Owner:      func(slot uint16) int { return n.shards.InitialRing().Owner(slot) - 1 },
		Groups:     func() int { return n.shards.InitialRing().Groups() },
		Log: func(level int, message string) {
			n.log.Log(context.Background(), levels[level], message, "from", "script")
		},
	})
}
