package bootstrap

import (
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"coordd/internal/features"
	"coordd/raftfsm/internal/cluster"
	"coordd/raftfsm/internal/feature"
	"coordd/raftfsm/internal/rpc"
)

// JoinRequest is the body of rpc.Join.
type JoinRequest struct {
	cluster.Member
	FeatureVersion int    `json:"feature_version"`
	Zone           string `json:"zone,omitempty"`
	Replace        bool   `json:"replace,omitempty"` // the member at the same address, if that is safe
}

// JoinTimeout bounds one request to join, which needs a leader of the meta group.
const JoinTimeout = 5 * time.Second

// Parts of a refusal.
const (
	Refused      = "refused: " // starts an error that a retry cannot fix
	AddressTaken = "is already the address of node"
	AtVersion    = "the cluster is at feature version %d" // follows Refused if the node does not support that version
)

// join asks a node of an existing cluster to admit this one. An initial voter that missed the
// announcement is a member already.
func (b *Bootstrap) join(addr string, h hello, obstacles map[string]error) error {
	if cluster.Index(h.Voters, b.cfg.Self.ID) >= 0 {
		return b.adopt(h.Form)
	}
	member := cluster.Member{ID: h.ID, PeerAddr: addr}
	version, err := b.clusterVersion(member)
	if err != nil {
		obstacles[addr] = err
		return nil
	}
	if err := feature.CheckCluster(addr, version); err != nil {
		return err
	}
	reply, err := b.askToJoin(member, JoinRequest{b.cfg.Self, features.Latest, b.cfg.Zone, b.cfg.Repair})
	if err != nil {
		text, refused := strings.CutPrefix(err.Error(), Refused)
		if strings.Contains(text, AddressTaken) && !b.cfg.Repair {
			text += "; if its data directory is lost, --self-repair yes replaces it automatically"
		}
		if refused {
			return fmt.Errorf("the cluster of %s refuses this node: %s", addr, text)
		}
		obstacles[addr] = err
		return nil
	}
	var f Form
	if err := json.Unmarshal(reply, &f); err != nil {
		return err
	}
	return b.adopt(f)
}

// clusterVersion returns the feature version of a member's cluster. A member tells that to an outsider only
// in a refusal, so this asks to join as a node that supports no version.
func (b *Bootstrap) clusterVersion(member cluster.Member) (version int, err error) {
	if _, err = b.askToJoin(member, JoinRequest{Member: b.cfg.Self}); err != nil {
		if n, _ := fmt.Sscanf(err.Error(), Refused+AtVersion, &version); n == 1 {
			return version, nil
		}
	}
	return 0, err
}

func (b *Bootstrap) askToJoin(member cluster.Member, req JoinRequest) ([]byte, error) {
	body, _ := json.Marshal(req) // strings and numbers always marshal
	return b.cfg.Peers.Call(member, rpc.Join, body, JoinTimeout)
}
