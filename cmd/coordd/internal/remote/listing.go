package remote

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"
	"unicode/utf8"

	"coordd/internal/resputil"
	"coordd/resp"
)

// The COUNT of each call of a cursor command. Without a quorum each call first waits for a leader, so a
// scan of the keyspace makes as few as it can. The rows of a single key may hold large payloads.
const (
	scanCount      = "500"
	staleScanCount = "10000"
)

// Row is a map in the reply of a cursor command.
type Row struct{ resp.Reply }

// Text returns a field, or "".
func (r Row) Text(name string) string { return resputil.Field(r.Reply, name).Str }

// Number returns a field, or 0.
func (r Row) Number(name string) int64 { return resputil.Field(r.Reply, name).Int }

// SetText replaces the text of a field that the row has.
func (r Row) SetText(name, text string) { r.Elems[r.indexOf(name)].Str = text }

// indexOf returns the index of a field's value, or -1.
func (r Row) indexOf(name string) int {
	for i := 0; i+1 < len(r.Elems); i += 2 {
		if r.Elems[i].Str == name {
			return i + 1
		}
	}
	return -1
}

// List returns the elements of a field.
func (r Row) List(name string) []resp.Reply { return resputil.Field(r.Reply, name).Elems }

// Scan iterates a cursor command until visit returns false. command precedes the cursor, and options follow it.
func (c *Conn) Scan(command, options []string, visit func(Row) bool) error {
	count := scanCount
	if hasKey := len(command) > 1; c.readOnly && !hasKey {
		count = staleScanCount
	}
	for cursor := "0"; ; {
		reply, err := c.Call(slices.Concat(command, []string{cursor, "COUNT", count}, options)...)
		if err != nil {
			return err
		}
		for _, row := range reply.Elems[1].Elems {
			if !visit(Row{row}) {
				return nil
			}
		}
		if cursor = reply.Elems[0].Str; cursor == "0" {
			return nil
		}
	}
}

// Column is a column of a table.
type Column struct {
	Title string
	Cell  func(Row) string
}

// Table aligns lines of cells, and prints them at Flush.
type Table struct{ *tabwriter.Writer }

// NewTable returns a table that prints to out.
func NewTable(out io.Writer) Table { return Table{tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)} }

// Line adds a line. An empty cell becomes a dash.
func (t Table) Line(cells ...any) {
	texts := make([]string, len(cells))
	for i, cell := range cells {
		texts[i] = cmp.Or(Printable(fmt.Sprint(cell)), "-")
	}
	fmt.Fprintln(t, strings.Join(texts, "\t"))
}

// WriteTable prints rows under their titles.
func WriteTable(out io.Writer, columns []Column, rows []Row) error {
	table, cells := NewTable(out), make([]any, len(columns))
	for i, column := range columns {
		cells[i] = column.Title
	}
	table.Line(cells...)
	for _, row := range rows {
		for i, column := range columns {
			cells[i] = column.Cell(row)
		}
		table.Line(cells...)
	}
	return table.Flush()
}

// Objects converts rows for WriteJSON, with "_" for "-" in their names. Text that is not UTF-8 goes to NAME_base64.
func Objects(rows []Row) []map[string]any {
	objects := make([]map[string]any, len(rows))
	for i, row := range rows {
		objects[i] = objectOf(row.Reply)
	}
	return objects
}

func objectOf(row resp.Reply) map[string]any {
	object := map[string]any{}
	for field := range slices.Chunk(row.Elems, 2) {
		switch name, value := strings.ReplaceAll(field[0].Str, "-", "_"), field[1]; {
		case value.Kind == resp.IntKind:
			object[name] = value.Int
		case value.Kind == resp.ArrayKind:
			object[name] = listOf(value.Elems)
		case utf8.ValidString(value.Str):
			object[name] = value.Str
		default:
			object[name+"_base64"] = []byte(value.Str)
		}
	}
	return object
}

// listOf converts maps, and texts, in which JSON replaces what is not UTF-8.
func listOf(elements []resp.Reply) []any {
	list := make([]any, len(elements))
	for i, element := range elements {
		list[i] = element.Str
		if element.Kind == resp.ArrayKind {
			list[i] = objectOf(element)
		}
	}
	return list
}

// TextCell shows a field in full.
func TextCell(name string) func(Row) string { return func(r Row) string { return r.Text(name) } }

// IntCell shows an integer.
func IntCell(name string) func(Row) string {
	return func(r Row) string { return strconv.FormatInt(r.Number(name), 10) }
}

// DurationCell shows milliseconds, unless they are negative.
func DurationCell(name string) func(Row) string {
	return func(r Row) string {
		if r.Number(name) < 0 {
			return ""
		}
		return (time.Duration(r.Number(name)) * time.Millisecond).Round(time.Second).String()
	}
}

// TimeCell shows Unix milliseconds in the local time zone, unless they are 0.
func TimeCell(name string) func(Row) string {
	return func(r Row) string {
		if r.Number(name) == 0 {
			return ""
		}
		return time.UnixMilli(r.Number(name)).Format(time.RFC3339)
	}
}
