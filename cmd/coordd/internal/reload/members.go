package reload

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"math"
	"slices"

	"coordd/cmd/coordd/internal/remote"
	"coordd/resp"
)

// member is one element of the command's input.
type member struct {
	Member       *string `json:"member,omitempty"`
	MemberBase64 []byte  `json:"member_base64,omitempty"`
	Weight       float64 `json:"weight"`
}

// liveMembers returns the members that are up as one line of JSON. They are sorted, so that
// equal states give equal bytes.
func liveMembers(ctx context.Context, session *remote.Session, pool string) ([]byte, error) {
	var reply any
	err := session.Retry(ctx, func() (err error) {
		reply, err = session.Do(ctx, "PICKINFO", pool).Result()
		return err
	})
	if remote.Code(err) == "WRONGTYPE" {
		return nil, fmt.Errorf("%s is not a pool: --exec needs a set or sorted set", remote.Printable(pool))
	}
	if err != nil {
		return nil, err
	}
	info, ok := reply.(map[any]any)
	if !ok {
		return nil, fmt.Errorf("invalid reply to PICKINFO: %w", resp.ErrMalformed)
	}
	weights := map[string]float64{}
	for name, fields := range info {
		if fields, _ := fields.(map[any]any); fields["state"] == "up" {
			weight, _ := fields["weight"].(float64)
			weights[fmt.Sprint(name)] = min(weight, math.MaxFloat64) // JSON has no infinity
		}
	}
	members := []member{}
	for _, name := range slices.Sorted(maps.Keys(weights)) {
		text, raw := remote.TextOrBytes(&name)
		members = append(members, member{text, raw, weights[name]})
	}
	var line bytes.Buffer
	err = remote.NewJSONEncoder(&line).Encode(members)
	return line.Bytes(), err
}
