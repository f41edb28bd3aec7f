package admin

import (
	"slices"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/ring"
)

// sentinelSections are the sections of INFO on the Sentinel port.
var sentinelSections = [...]section{
	{"Server", false, (*admin).infoServer},
	{"Clients", false, (*admin).infoClients},
	{"Stats", false, func(*admin, *page) {}},
	{"CPU", false, (*admin).infoCPU},
	{"Sentinel", false, func(a *admin, p *page) { p.WriteString(a.SentinelInfo(p.client)) }},
}

func sectionsFor(c *core.Client) []section {
	return either(c.OnSentinelPort(), sentinelSections[:], sections[:])
}

// modeFor returns the kind of server that a client sees.
func modeFor(c *core.Client) string { return either(c.OnSentinelPort(), "sentinel", "standalone") }

// portFor returns the tcp_port of INFO.
func portFor(c *core.Client, ordinary int) int {
	if !c.OnSentinelPort() {
		return ordinary
	}
	_, port := ring.Node{ClientAddr: c.LocalAddr()}.Client()
	return port
}

// commandsFor is Table.All without the commands that a client's port lacks.
func (a *admin) commandsFor(c *core.Client) []*core.Spec {
	if !c.OnSentinelPort() {
		return a.Table().All()
	}
	return slices.DeleteFunc(slices.Clone(a.Table().All()), func(s *core.Spec) bool { return !commands.InSentinel(s) })
}

// lookupFor is Table.Lookup without the commands that a client's port lacks.
func (a *admin) lookupFor(c *core.Client, name string) *core.Spec {
	s := a.Table().Lookup(name)
	if s != nil && c.OnSentinelPort() && !commands.InSentinel(s) {
		return nil
	}
	return s
}
