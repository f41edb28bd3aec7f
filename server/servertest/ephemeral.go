package servertest

import (
	"strings"
	"time"

	"coordd/server"
)

// Ephemeral keeps everything in memory, which makes starts and writes much faster. A restarted
// node is empty, and copies the data from the majority of its cluster.
//
// Under testing/synctest a single ephemeral node has no ports. Connect with [Node.Dial].
func Ephemeral() Option {
	return func(cfg *server.Config) { cfg.Ephemeral = true }
}

func isEphemeral(cfg *server.Config) bool {
	return cfg.Ephemeral || strings.EqualFold(cfg.Settings["ephemeral"], "yes")
}

// inBubble reports whether the caller runs under testing/synctest, whose clock has no monotonic reading.
func inBubble() bool {
	now := time.Now()
	return now == now.Round(0) // Equal would ignore it
}

const bubbleLimit = "servertest: under testing/synctest only a single node with the option servertest.Ephemeral() can run, " +
	"because simulated time stands still while a goroutine waits for a socket"
