package backup

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"coordd/commands/core"
	"coordd/internal/rdb"
	"coordd/internal/resputil"
	"coordd/resp"
	"coordd/server/internal/export"
)

const noReplicas = "ERR Redis cannot be a replica of coordd, which replicates through Raft; for a one-time copy use coordd export or redis-cli --rdb"

func replconf(c *core.Client, args []string) resp.Reply {
	if len(args)%2 == 0 {
		return resputil.ErrSyntax
	}
	for pair := range slices.Chunk(args[1:], 2) {
		switch value := pair[1]; strings.ToLower(pair[0]) {
		case "capa", "rdb-only", "rdb-no-compress", "rdb-no-checksum", "version":
		case "ack", "getack":
			return resp.Several() // these never get a reply
		case "listening-port", "ip-address":
			// A replica ignores this error and PSYNC's, and falls back to SYNC.
			c.Change(func(s *core.ClientState) { s.Sync.Replica = true })
			return resp.Error(noReplicas)
		case "rdb-filter-only":
			if !strings.EqualFold(value, "functions") {
				return resp.Error(fmt.Sprintf("ERR Unsupported rdb-filter-only option: %.100s", value))
			}
			c.Change(func(s *core.ClientState) { s.Sync.FunctionsOnly = true })
		case rdb.AcceptLossesOption:
			if value != "0" && value != "1" {
				return resputil.ErrSyntax
			}
			c.Change(func(s *core.ClientState) { s.Sync.AcceptsLosses = value == "1" })
		case "rdb-target":
			if _, err := rdb.ParseTarget(value); err != nil {
				return resp.Error("ERR " + err.Error())
			}
			c.Change(func(s *core.ClientState) { s.Sync.Target = strings.Clone(value) })
		default:
			return resp.Error(fmt.Sprintf("ERR Unrecognized REPLCONF option: %.100s", pair[0]))
		}
	}
	return resp.OK
}

// sendRDB implements SYNC.
func (s *Service) sendRDB(c *core.Client, args []string) resp.Reply {
	options := c.State().Sync
	if options.Replica {
		return resp.Error(noReplicas)
	}
	if refusal := s.Authorize(c, args); refusal.IsError() {
		return refusal
	}
	cut, err := s.freezeGroups()
	if err != nil {
		return resp.Error(err.Error())
	}
	defer s.endExport(cut)
	source := &export.Source{FunctionsOnly: options.FunctionsOnly, Users: s.Users.Configured(), Target: options.Target}
	for _, view := range cut.views {
		source.Groups = append(source.Groups, view.Write)
	}
	// The data is encoded twice, because the size and the RDB version are sent first.
	client := c.Stream()
	sizer := &rdbSizer{client: client, pinged: time.Now()}
	summary, err := source.Write(s.paced(sizer), 0)
	if err != nil {
		s.Log.Info("RDB export interrupted", "client", c.Addr(), "error", err)
		return resp.Error("ERR " + err.Error())
	}
	if losses := summary.Losses(); losses != nil && !options.AcceptsLosses {
		s.Log.Warn("RDB export refused", "client", c.Addr(), "error", losses)
		return resp.Error("ERR " + losses.Error())
	}
	if _, err = fmt.Fprintf(client, "$%d\r\n", sizer.size); err == nil {
		_, err = source.Write(s.paced(client), summary.Version)
	}
	if err != nil {
		s.Log.Info("RDB export interrupted", "client", c.Addr(), "error", err)
	} else {
		s.Log.Info("exported an RDB file", "client", c.Addr(), "keys", summary.Keys, "rdb_version", summary.Version, "omitted", summary.Omitted)
	}
	// No writes follow, and a client would wait forever for the rest of an interrupted file.
	c.Change(func(state *core.ClientState) { state.Closing = true })
	return resp.Several()
}

// rdbSizer counts bytes. Like Redis, it sends the waiting client a newline every second.
type rdbSizer struct {
	client io.Writer
	pinged time.Time
	size   int64
}

// Write implements io.Writer.
func (s *rdbSizer) Write(b []byte) (n int, err error) {
	s.size += int64(len(b))
	if time.Since(s.pinged) >= time.Second {
		s.pinged = time.Now()
		_, err = io.WriteString(s.client, "\n")
	}
	return len(b), err
}
