package settings

import (
	"fmt"
	"strconv"
	"strings"
	"time"
)

// Placement configures which nodes hold each group.
type Placement struct {
	Replicas        int // 0: every node
	Zone            string
	DeadNodeTimeout time.Duration // 0: never
}

// ParseReplicas reads a number of replicas per group. It returns 0 for every node.
func ParseReplicas(text string) (count int, err error) {
	if !strings.EqualFold(text, "all") && integer(&count, 0, MaxVoters).set(text) != nil {
		return 0, fmt.Errorf("%q is not a number of replicas from 1 to %d, or all", text, MaxVoters)
	}
	return count, nil
}

func (s *Settings) placementRows() []setting {
	replicas := field{
		set:  func(text string) (err error) { s.Replicas, err = ParseReplicas(text); return err },
		show: func() string { return strconv.Itoa(s.Replicas) },
	}
	return []setting{
		{"replicas", "", "N", "0", replicas,
			"Number of nodes that hold each group, including its leader: 1 to 9, or 0 or all for every node. It applies only to a " +
				"cluster that has no value yet; change it later with coordd cluster replicas."},
		{"zone", "", "NAME", "", name(&s.Zone),
			"Failure domain of this node, such as a rack or an availability zone. With replicas set, each group is spread over as " +
				"many zones as possible. Default: none; nodes without a zone count as one zone."},
		{"dead-node-timeout", "", "DURATION", "5m0s", duration(&s.DeadNodeTimeout, 0, 365*24*time.Hour),
			"With replicas set, how long a node may be unreachable before its replicas are rebuilt on other nodes; 0 for never. The " +
				"node stays a member. The value on the leader of group 0 applies."},
	}
}
