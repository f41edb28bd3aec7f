package session

import (
	"cmp"
	"slices"
	"sync"

	"coordd/commands/core"
)

// Clients is the register of all connections of a node. It is made before the
// table of commands, since CLIENT LIST reads it. Safe for many goroutines.
type Clients struct {
	mu   sync.Mutex // guards open
	open map[uint64]*core.Client
}

// NewClients makes an empty register.
func NewClients() *Clients { return &Clients{open: map[uint64]*core.Client{}} }

// All returns the connections that are open now, in the order of their ids.
func (c *Clients) All() []*core.Client {
	c.mu.Lock()
	all := make([]*core.Client, 0, len(c.open))
	for _, client := range c.open {
		all = append(all, client)
	}
	c.mu.Unlock()
	slices.SortFunc(all, func(a, b *core.Client) int { return cmp.Compare(a.ID(), b.ID()) })
	return all
}

// Listed is All without the connections that have been told to end.
func (c *Clients) Listed() []*core.Client {
	return slices.DeleteFunc(c.All(), (*core.Client).Leaving)
}

// Find returns the open connection of that number, or nil.
func (c *Clients) Find(id int64) *core.Client {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.open[uint64(id)]
}

func (c *Clients) add(client *core.Client) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.open[client.ID()] = client
}

func (c *Clients) remove(client *core.Client) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.open, client.ID())
}
