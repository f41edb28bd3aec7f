package integration

import (
	"fmt"
	"path/filepath"
	"testing"

	"coordd/commands/transcript"
	"coordd/integration/internal/rig"
	"coordd/internal/testing/short"
	"coordd/internal/testing/testrig/cluster"
	"coordd/resp"
)

// The corpus: what commands do to data, and what they say of the server or the
// connection.
const (
	dataTranscripts  = "../commands/testdata"
	adminTranscripts = "../frontend/admin/testdata"
	// What programs do and say; each begins without scripts and functions.
	scriptTranscripts = "../commands/script/testdata"
	// SLOWLOG, LATENCY and MONITOR, which are about a node.
	observeTranscripts = "../frontend/observe/testdata"
	// CONFIG, which is about a node and about all of them.
	configTranscripts = "../frontend/config/testdata"
	// What a connection remembers between commands, so each is played on one node.
	sessionTranscripts = "../frontend/session/testdata"
	// Conversations of several connections, each on another node.
	pubsubTranscripts = "../frontend/pubsub/testdata"
	// Users; each begins with one, who may do everything.
	aclTranscripts = "../frontend/acl/testdata"
)

// wallClock are the rules for a server, whose time nobody can set.
var wallClock = transcript.Rules{WallClock: true}

func TestTranscriptsOnOneNode(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	n := cluster.Start(t, cluster.Options{Binary: rig.Binary(t), Nodes: 1}).Nodes[0]
	playBoth(t, transcript.NewTCP(n.Addr), transcript.NewTCP(n.Addr), wallClock)
}

// The corpus itself is held against a real redis-server.
func TestTranscriptsOnRedis(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	addr := cluster.StartRedis(t)
	t.Logf("compared with Redis %s", transcript.RedisVersion())
	rules := wallClock
	rules.Redis = true
	playBoth(t, transcript.NewTCP(addr), transcript.NewTCP(addr), rules)
}

func playBoth(t *testing.T, data, admin *transcript.TCP, rules transcript.Rules) {
	t.Cleanup(func() {
		data.Close()
		admin.Close()
	})
	t.Run("data", func(t *testing.T) { transcript.PlayAll(t, data, dataTranscripts, rules) })
	t.Run("script", func(t *testing.T) { transcript.PlayAll(t, withoutScripts{data}, scriptTranscripts, rules) })
	t.Run("admin", func(t *testing.T) { transcript.PlayAll(t, admin, adminTranscripts, rules) })
	t.Run("observe", func(t *testing.T) { transcript.PlayAll(t, admin, observeTranscripts, rules) })
	t.Run("config", func(t *testing.T) { transcript.PlayAll(t, admin, configTranscripts, rules) })
	t.Run("session", func(t *testing.T) { transcript.PlayAll(t, admin, sessionTranscripts, rules) })
	t.Run("pubsub", func(t *testing.T) { transcript.PlayAll(t, admin, pubsubTranscripts, rules) })
	t.Run("acl", func(t *testing.T) { transcript.PlayAll(t, transcript.WithoutUsers(admin), aclTranscripts, rules) })
}

// withoutScripts forgets scripts and functions too when it is reset.
type withoutScripts struct{ transcript.Player }

func (p withoutScripts) Reset() error {
	if err := p.Player.Reset(); err != nil {
		return err
	}
	for _, container := range []string{"SCRIPT", "FUNCTION"} {
		if reply, err := p.Do("", resp.RESP2, []string{container, "FLUSH"}); err != nil || reply.IsError() {
			return fmt.Errorf("%s FLUSH: %v %s", container, err, reply.Str)
		}
	}
	return nil
}

// What the pages of one node look like stands in transcripts.
func TestTranscriptsOfFaces(t *testing.T) {
	t.Parallel()
	n := cluster.Start(t, cluster.Options{Binary: rig.Binary(t), Nodes: 1}).Nodes[0]
	player := transcript.NewTCP(n.Addr)
	t.Cleanup(player.Close)
	for _, face := range []string{"cluster", "sentinel"} {
		t.Run(face, func(t *testing.T) {
			transcript.PlayAll(t, player, filepath.Join("..", "frontend", face, "testdata"), wallClock)
		})
	}
}
