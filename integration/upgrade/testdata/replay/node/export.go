// Package node gains this file in the replay of release 0.6.0.
package node

import (
	"coordd/commands"
	"coordd/server/internal/settings"
	"coordd/store"
)

// NewForReplay returns a node that is never started, and so creates no directory.
func NewForReplay() (*Node, error) {
	s, err := settings.Values{"dir": {Text: "never-created"}}.Parse(settings.ExternalTLS{})
	if err != nil {
		return nil, err
	}
	return New(s, Options{})
}

// TableForReplay returns the whole command table.
func (n *Node) TableForReplay() *commands.Table { return n.table }

// EngineForReplay returns an empty replica of a group.
func (n *Node) EngineForReplay(group, groups int) (*store.Store, *commands.Engine) {
	s := n.newStore(group, groups)
	return s, n.newEngine(s)
}
