package peerstatus

import (
	"context"
	"encoding/json"
	"errors"
	"time"

	"coordd/raftfsm"
)

// Release 0.2.0 has two queries in place of statusQuery, and 0.1.0 has none.
const (
	legacyPorts    = "cluster-ports"   // Ports in both directions
	legacyPressure = "memory-pressure" // Pressure, with an empty reply
)

func (x *Exchange) serveLegacyPorts(from string, body []byte) ([]byte, error) {
	var ports Ports
	if err := json.Unmarshal(body, &ports); err != nil {
		return nil, err
	}
	x.update(from, func(p *peer) { p.Ports = ports })
	return json.Marshal(x.cfg.Ports)
}

func (x *Exchange) serveLegacyPressure(from string, body []byte) ([]byte, error) {
	var pressure Pressure
	if err := json.Unmarshal(body, &pressure); err != nil {
		return nil, err
	}
	x.update(from, func(p *peer) { p.Pressure, p.heard = pressure, time.Now() })
	return nil, nil
}

// sendLegacy is send for older nodes.
func (x *Exchange) sendLegacy(ctx context.Context, timeout time.Duration, own message, skip func(id string) bool) {
	pressure, _ := json.Marshal(own.Pressure) // numbers always encode
	x.cfg.Raft.Query(ctx, timeout, legacyPressure, pressure, skip)
	request, _ := json.Marshal(own.Ports)
	for _, r := range x.cfg.Raft.Query(ctx, timeout, legacyPorts, request, skip) {
		var ports Ports
		if errors.Is(r.Err, raftfsm.ErrUnknownQuery) || r.Err == nil && json.Unmarshal(r.Reply, &ports) == nil {
			x.update(r.Node.ID, func(p *peer) { p.Ports, p.knows = ports, own.Version })
		}
	}
}
