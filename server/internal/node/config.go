package node

import (
	"fmt"
	"math"
	"strconv"
	"time"

	"coordd/commands/core"
	"coordd/frontend/config"
	"coordd/frontend/observe"
	"coordd/resp"
	"coordd/server/internal/settings"
)

// watchSettings applies CONFIG SET changes to the node's components.
func (n *Node) watchSettings() {
	for _, name := range []string{
		"maxclients", "timeout", "tcp-keepalive", "proto-max-bulk-len", "client-query-buffer-limit", "client-output-buffer-limit",
	} {
		n.live.Watch(name, func(string) { n.wire.SetLimits(n.wireLimits()) })
	}
	for _, name := range observe.Settings {
		n.live.Watch(name, func(value string) { n.observed.Set(name, value) })
	}
	n.live.Watch("tracking-table-max-keys", func(string) { n.tracker.Limit() })
	n.live.Watch("max-feature-version", func(string) { n.raft.SetMaxFeatureVersion(int(n.live.Int("max-feature-version"))) })
	n.live.Watch("pipeline-order", func(value string) { n.pipelineOrder.Store(value == "yes") })
	n.live.Watch("loglevel", func(name string) { n.level.Set(settings.ParseLevel(name)) })
}

// watchEvents must run before Raft opens. A replica may lead while its node is still starting,
// and nodes without one get their keyspace events from it.
func (n *Node) watchEvents() {
	n.live.Watch("notify-keyspace-events", func(value string) {
		classes, _ := config.Events(value) // already validated
		if classes&(core.EventsByKey|core.EventsByName|core.SubkeyChannels) == 0 {
			classes = 0 // no kind of channel, so nothing is published
		}
		n.raft.Listen(classes)
		n.hub.SetEvents(classes)
	})
}

// prepare validates the node-local part of a CONFIG SET.
func (n *Node) prepare(values map[string]string) (done func(), refusal string) {
	if requested, err := strconv.ParseInt(values["maxclients"], 10, 64); err == nil && requested > n.clientLimit.Allowed() {
		return nil, fmt.Sprintf("The operating system is not able to handle the specified number of clients, try with %d", n.clientLimit.Allowed())
	}
	for _, name := range settings.ClientTLSPolicy() {
		if _, set := values[name]; set && n.opts.ClientTLS != nil {
			return nil, name + " is determined by the TLS config of the embedding program"
		}
	}
	reloadCerts, refusal := n.certs.Prepare(values)
	return func() {
		reloadCerts()
		n.clientLimit.FitMemory()
	}, refusal
}

func (n *Node) wireLimits() resp.Limits {
	keepAlive := time.Duration(n.live.Int("tcp-keepalive")) * time.Second
	if keepAlive == 0 {
		keepAlive = -1 // disabled
	}
	output := config.OutputLimits(n.live.Get("client-output-buffer-limit"))
	return resp.Limits{
		Normal: outputLimit(output["normal"]), PubSub: outputLimit(output["pubsub"]),
		MaxClients: int(n.live.Int("maxclients")),
		MaxBulk:    int(n.live.Int("proto-max-bulk-len")), MaxQuery: int(n.live.Int("client-query-buffer-limit")),
		IdleTimeout: time.Duration(n.live.Int("timeout")) * time.Second, KeepAlive: keepAlive,
	}
}

func outputLimit(l config.OutputLimit) resp.OutputLimit {
	return resp.OutputLimit{Hard: int(l.Hard), Soft: int(l.Soft), SoftFor: time.Duration(min(l.SoftSeconds, math.MaxInt32)) * time.Second}
}

// sharedSet puts a cluster-wide setting into effect before CONFIG SET answers.
func (n *Node) sharedSet(name string) {
	if name == policySetting || name == "maxmemory" {
		n.evictor.Settle()
	}
	n.logged.Propose(name)
}
