package raftfsm

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"unicode/utf8"
)

// Meta returns an application value from this node's registry, which may lag. Call
// ReadIndex on the meta group first for the latest.
func (n *Node) Meta(name string) (string, bool) { return n.registry.get(metaPrefix + name) }

// MetaList returns the application values whose names begin with prefix, by the rest of
// their names.
func (n *Node) MetaList(prefix string) map[string]string { return n.registry.list(metaPrefix + prefix) }

// SwapMeta sets an application value if it equals old, and reports whether it did. ""
// stands for an absent value. Unless there is an error, this node's registry then reflects
// the outcome. It requires feature version 2 and UTF-8 text.
func (n *Node) SwapMeta(ctx context.Context, name, old, value string) (bool, error) {
	return n.SwapMetaWith(ctx, name, old, value, nil)
}

// SwapMetaWith is SwapMeta, and atomically sets other values too if it succeeds.
// Config.OnMeta receives those first, ordered by name.
func (n *Node) SwapMetaWith(ctx context.Context, name, old, value string, others map[string]string) (bool, error) {
	valid := utf8.ValidString(name) && utf8.ValidString(old) && utf8.ValidString(value)
	for name, value := range others {
		valid = valid && utf8.ValidString(name) && utf8.ValidString(value)
	}
	if !valid {
		return false, errors.New("registry names and values must be valid UTF-8")
	}
	return n.swap(ctx, metaPrefix+name, old, value, withMetaPrefix(others))
}

// withMetaPrefix returns application values under their names in the registry.
func withMetaPrefix(values map[string]string) map[string]string {
	prefixed := make(map[string]string, len(values))
	for name, value := range values {
		prefixed[metaPrefix+name] = value
	}
	return prefixed
}

func (n *Node) swap(ctx context.Context, name, old, value string, with map[string]string) (bool, error) {
	meta := n.Group(MetaGroup)
	if err := meta.requireFeatureVersion(ctx, featureV2); err != nil {
		return false, err
	}
	c := change{Name: name, Old: &old, With: with}
	if value != "" {
		c.Value = &value
	}
	cmd, err := json.Marshal(c)
	if err != nil {
		return false, err
	}
	replies, err := meta.Propose(ctx, [][]byte{cmd})
	if err != nil {
		return false, err
	}
	if _, err := meta.ReadIndex(ctx); err != nil { // the leader's reply can precede the local apply
		return false, ErrUnknownOutcome
	}
	return bytes.Equal(replies[0], registryOK), nil
}

// Zone returns the Config.Zone of a node, or "".
func (n *Node) Zone(id string) string {
	zone, _ := n.registry.get(zonePrefix + id)
	return zone
}

// registerMember records a node's zone and addresses. The zone goes first, so that no
// member is seen without it.
func (n *Node) registerMember(ctx context.Context, req joinRequest) error {
	if n.Zone(req.ID) != req.Zone {
		if err := n.change(ctx, change{Name: zonePrefix + req.ID, Value: &req.Zone}); err != nil {
			return err
		}
	}
	return n.put(ctx, nodePrefix+req.ID, req.Member)
}
