package client_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/url"
	"os"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/redis/go-redis/v9"

	"coordd/client"
	"coordd/internal/testing/testrig/cluster"
)

// stickyPool is an entry of testdata/sticky_picks.json, which the Python and Node packages are tested with too.
// The server must never choose otherwise. Members and subjects are percent-encoded.
type stickyPool struct {
	Name    string
	Members []string
	Weights []float64
	// Picks has the indexes of the members that each subject gets, if all earlier ones are excluded.
	Picks map[string][]int
}

// severable is a client that can be cut off from its node.
type severable struct {
	db    *redis.Client
	cut   atomic.Bool
	reads atomic.Int32 // of PICKINFO
}

func (s *severable) Do(ctx context.Context, args ...any) *redis.Cmd {
	if s.cut.Load() {
		return redis.NewCmdResult(nil, io.EOF)
	}
	if args[0] == "PICKINFO" {
		s.reads.Add(1)
	}
	return s.db.Do(ctx, args...)
}

func TestFallbackChoosesLikeTheServer(t *testing.T) {
	t.Parallel()
	var pools []stickyPool
	if err := json.Unmarshal(must[[]byte](t)(os.ReadFile("testdata/sticky_picks.json")), &pools); err != nil {
		t.Fatal(err)
	}
	n := start(t, 1).Nodes[0]
	for _, p := range pools {
		t.Run(p.Name, func(t *testing.T) {
			t.Parallel()
			p.check(t, &severable{db: connect(t, n)})
		})
	}
}

func (p stickyPool) check(t *testing.T, link *severable) {
	ctx := bounded(t)
	decode := func(text string) string { return must[string](t)(url.PathUnescape(text)) }
	for i, member := range p.Members {
		must[int64](t)(link.db.ZAdd(ctx, p.Name, redisZ(decode(member), p.Weights[i])).Result())
	}
	reports := make(chan error, 2)
	pool := client.NewPool(link, p.Name).WithFallback(func(err error) { reports <- err })
	checkPicks := func(chooser string) {
		for subject, indexes := range p.Picks {
			var earlier []string
			for _, i := range indexes {
				if got := must[string](t)(pool.PickFor(ctx, decode(subject), earlier...)); got != decode(p.Members[i]) {
					t.Errorf("%s chose %q for %q without %q, want %s", chooser, got, subject, earlier, p.Members[i])
				}
				earlier = append(earlier, decode(p.Members[i]))
			}
			counted := link.db.Do(ctx, "PICK", p.Name, "HASH", decode(subject), "COUNT", len(indexes))
			if got := must[[]string](t)(counted.StringSlice()); !slices.Equal(got, earlier) {
				t.Errorf("COUNT chose %q for %q, want %q", got, subject, earlier)
			}
		}
	}
	checkPicks("the server")
	cluster.Poll(t, within, "the members to be known", func() error {
		if reads := link.reads.Load(); reads < 2 {
			return fmt.Errorf("%d reads", reads)
		}
		return nil
	})
	link.cut.Store(true)
	checkPicks("the fallback")
	if err := ends(t, "the start of the fallback", reports); errors.Is(err, client.ErrFallbackEnded) {
		t.Errorf("the first report is %v", err)
	}
}
