package registry

import (
	"context"
	"encoding/json"
	"errors"
	"strconv"
	"time"
	"unicode/utf8"

	"coordd/raftfsm/internal/cluster"
)

// Client changes the registry through the meta group's log.
type Client struct {
	*Registry
	Propose func(ctx context.Context, cmds [][]byte) (replies [][]byte, err error)
	// Sync waits until this node's copy has all changes that were acknowledged before.
	Sync func(ctx context.Context) error
}

const briefSync = 2 * time.Second

// SyncBriefly is Sync for a periodic task, which can try again.
func (c *Client) SyncBriefly(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, briefSync)
	defer cancel()
	return c.Sync(ctx)
}

// propose returns the reply to the first change.
func (c *Client) propose(ctx context.Context, changes ...change) (reply string, err error) {
	cmds := make([][]byte, len(changes))
	for i, ch := range changes {
		cmds[i], _ = json.Marshal(ch) // strings always marshal
	}
	replies, err := c.Propose(ctx, cmds)
	if err != nil {
		return "", err
	}
	return string(replies[0]), nil
}

// Register records a node's zone and addresses. The zone goes first, so that no member is seen
// without it.
func (c *Client) Register(ctx context.Context, m cluster.Member, zone string) error {
	var changes []change
	if c.Zone(m.ID) != zone {
		changes = append(changes, change{Name: zonePrefix + m.ID, Value: &zone})
	}
	text, _ := json.Marshal(m) // strings and numbers always marshal
	_, err := c.propose(ctx, append(changes, change{Name: NodePrefix + m.ID, Value: new(string(text))})...)
	return err
}

// MarkRemoved writes a node's tombstone and deletes its other values.
func (c *Client) MarkRemoved(ctx context.Context, id string) error {
	tombstone := change{Name: GonePrefix + id, Value: new(strconv.FormatInt(time.Now().UnixMilli(), 10))}
	_, err := c.propose(ctx, append([]change{tombstone}, deletions(id)...)...)
	return err
}

// Forget deletes a node's tombstone, and what the node has registered since it got that.
func (c *Client) Forget(ctx context.Context, id string) error {
	_, err := c.propose(ctx, append(deletions(id), change{Name: firstPrefix + id}, change{Name: GonePrefix + id})...)
	return err
}

func deletions(id string) []change {
	return []change{{Name: NodePrefix + id}, {Name: drainPrefix + id}, {Name: zonePrefix + id}}
}

// SetDrained sets or clears a node's drain mark.
func (c *Client) SetDrained(ctx context.Context, id string, drained bool) error {
	ch := change{Name: drainPrefix + id}
	if drained {
		ch.Value = new("yes")
	}
	_, err := c.propose(ctx, ch)
	return err
}

// SetFirstNode sets what FirstNode returns.
func (c *Client) SetFirstNode(ctx context.Context, id, addr string) error {
	ch := change{Name: firstPrefix + id}
	if addr != "" {
		ch.Value = &addr
	}
	_, err := c.propose(ctx, ch)
	return err
}

// SwapMeta implements raftfsm.Node.SwapMetaWith.
func (c *Client) SwapMeta(ctx context.Context, name, old, value string, others map[string]string) (bool, error) {
	valid := utf8.ValidString(name) && utf8.ValidString(old) && utf8.ValidString(value)
	for name, value := range others {
		valid = valid && utf8.ValidString(name) && utf8.ValidString(value)
	}
	if !valid {
		return false, errors.New("registry names and values must be valid UTF-8")
	}
	return c.swap(ctx, MetaPrefix+name, old, value, MetaValues(others))
}

// SwapPlacement replaces the placement if it is still old, and reports whether it did.
func (c *Client) SwapPlacement(ctx context.Context, old, next *Record) (bool, error) {
	text, _ := json.Marshal(next) // strings and numbers always marshal
	return c.swap(ctx, PlacementName, old.text, string(text), nil)
}

func (c *Client) swap(ctx context.Context, name, old, value string, with Values) (bool, error) {
	ch := change{Name: name, Old: &old, With: with}
	if value != "" {
		ch.Value = &value
	}
	reply, err := c.propose(ctx, ch)
	if err != nil {
		return false, err
	}
	if c.Sync(ctx) != nil { // the leader's reply can precede the local apply
		return false, cluster.ErrUnknownOutcome
	}
	return reply == replyOK, nil
}
