package migrate

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"strconv"
	"strings"

	"coordd/cmd/coordd/internal/remote"
	"coordd/internal/rdb"
	"coordd/resp"
)

// ExportOptions are the choices of an export.
type ExportOptions struct {
	Target          string // a name that rdb.ParseTarget accepts
	SkipUnsupported bool   // leave out or change what the target cannot hold
}

// Export copies the cluster's data to out as an RDB file, which it verifies on the way.
// The connection cannot be used afterwards.
func Export(conn *remote.Conn, options ExportOptions, out io.Writer) (*rdb.Summary, error) {
	body, err := requestRDB(conn, options)
	if err != nil {
		return nil, err
	}
	summary := new(rdb.Summary)
	file, err := rdb.NewFileReader(io.TeeReader(body, out))
	for err == nil {
		var rec *rdb.Record
		if rec, err = file.Next(); err == nil && rec.Type == rdb.AuxRecord && rec.Key == rdb.SummaryField {
			err = json.Unmarshal([]byte(rec.Text), summary)
		}
	}
	if err != io.EOF {
		return nil, fmt.Errorf("export from %s: %w", conn.Addr, err)
	}
	return summary, nil
}

func requestRDB(conn *remote.Conn, options ExportOptions) (io.Reader, error) {
	if _, err := conn.Call("REPLCONF", "rdb-only", "1", "rdb-target", options.Target); err != nil {
		return nil, err
	}
	if options.SkipUnsupported {
		if _, err := conn.Call("REPLCONF", rdb.AcceptLossesOption, "1"); err != nil {
			return nil, err
		}
	}
	err := conn.Send("SYNC")
	if err == nil {
		err = conn.Flush()
	}
	in, line := bufio.NewReader(conn), ""
	for line == "" && err == nil { // empty lines keep the connection alive
		var raw []byte
		raw, err = in.ReadSlice('\n')
		line = strings.TrimSpace(string(raw))
	}
	if err != nil {
		return nil, conn.Explain(err)
	}
	if line[0] == '-' {
		return nil, conn.Check(resp.Error(line[1:]))
	}
	size, err := strconv.ParseInt(strings.TrimPrefix(line, "$"), 10, 64)
	if err != nil {
		return nil, fmt.Errorf("%s: unexpected reply to SYNC: %.60q", conn.Addr, line)
	}
	return io.LimitReader(explainedReader{in, conn}, size), nil
}

// explainedReader names the cause when a connection ends early.
type explainedReader struct {
	in   io.Reader
	conn *remote.Conn
}

// Read implements io.Reader.
func (r explainedReader) Read(p []byte) (int, error) {
	n, err := r.in.Read(p)
	return n, r.conn.Explain(err)
}
