package main

import (
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"coordd/cmd/coordd/internal/remote"
	"coordd/commands/glob"
)

const defaultListingLimit = 100

const staleListingHelp = `If no leader answers within about two seconds, a listing shows the node's own copy.
Each row is then marked as possibly out of date, in JSON by "stale": true, and the
exit status is 3.`

// listing is a subcommand that prints rows.
type listing struct {
	use, short, long string // use names the operands
	source           rowSource
	// exists fails if the operand names nothing.
	exists      func(conn *remote.Conn, name string) error
	compare     func(a, b remote.Row) int // nil keeps the server's order
	columns     []remote.Column
	hasPayloads bool // in the field "item"
	// lines, if set, turns a row into several of the table.
	lines func(remote.Row) []remote.Row
}

// listed is the result of a listing.
type listed struct {
	rows   []remote.Row
	more   bool   // the limit has left rows out
	copyOf string // the node whose copy this is, or "" if the rows are current
}

func (l listed) isStale() bool { return l.copyOf != "" }

// rowSource visits rows until visit returns false. It may leave out those that do not match the pattern.
type rowSource func(conn *remote.Conn, operands []string, match string, visit func(remote.Row) bool) error

// cursorCommand returns the rowSource of a command whose keys are the operands.
func cursorCommand(name string, options ...string) rowSource {
	return func(conn *remote.Conn, operands []string, match string, visit func(remote.Row) bool) error {
		if len(operands) > 0 { // its MATCH covers only one field of a job
			match = "*"
		}
		return conn.Scan(append([]string{name}, operands...), append([]string{"MATCH", match}, options...), visit)
	}
}

// matchesRow is the meaning of --match in every listing.
func matchesRow(pattern string, row remote.Row) bool {
	return pattern == "*" || slices.ContainsFunc([]string{"name", "member", "id", "worker", "item"}, func(field string) bool {
		return glob.Match(pattern, row.Text(field))
	})
}

// literalPattern returns the pattern that matches only name.
func literalPattern(name string) string {
	return strings.NewReplacer(`\`, `\\`, `*`, `\*`, `?`, `\?`, `[`, `\[`).Replace(name)
}

func column(title string, cell func(remote.Row) string) remote.Column {
	return remote.Column{Title: title, Cell: cell}
}

// checkOperands compares the arguments with the names in a command's usage line.
func checkOperands(cmd *cobra.Command, args []string) error {
	operands := strings.Fields(cmd.Use)[1:]
	if len(args) < len(operands) {
		return usagef(cmd, "%s needs a %s", cmd.Name(), strings.Join(operands, " and a "))
	}
	return noArguments(cmd, args[len(operands):])
}

func (l listing) command(db *database) *cobra.Command {
	cmd := l.newCommand()
	l.attach(cmd, db)
	return cmd
}

func (l listing) newCommand() *cobra.Command {
	return &cobra.Command{Use: l.use, Short: l.short, Long: l.short + ".\n\n" + l.long, ValidArgsFunction: cobra.NoFileCompletions}
}

// attach makes cmd run the listing.
func (l listing) attach(cmd *cobra.Command, db *database) {
	match := cmd.Flags().String("match", "*", "show only the rows whose name, or whose ID, worker or payload, matches a glob `PATTERN`")
	limit := cmd.Flags().Uint("limit", defaultListingLimit, "show at most `N` rows; 0 means all")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := checkOperands(cmd, args); err != nil {
			return err
		}
		result, err := db.readListing(cmd.Context(), func(conn *remote.Conn) (listed, error) {
			return l.fetch(conn, args, *match, *limit)
		})
		if err != nil {
			return err
		}
		write := l.writeTable
		if db.JSON {
			write = writeJSONRows
		}
		if err := write(cmd.OutOrStdout(), result); err != nil {
			return err
		}
		if result.more {
			cmd.PrintErrf("There are more than %d rows; --limit 0 shows all.\n", *limit)
		}
		if result.isStale() {
			cmd.PrintErrf("warning: no leader answered, so this is the copy of %s, which may be out of date\n", result.copyOf)
			return reportedError{exitStatus(exitStale)}
		}
		return nil
	}
}

func writeJSONRows(out io.Writer, result listed) error {
	objects := remote.Objects(result.rows)
	if result.isStale() {
		for _, object := range objects {
			object["stale"] = true
		}
	}
	return remote.WriteJSON(out, objects)
}

func (l listing) writeTable(out io.Writer, result listed) error {
	if l.hasPayloads {
		shortenPayloads(result.rows, out)
	}
	columns := l.columns
	if result.isStale() {
		columns = append(slices.Clone(columns), column("WARNING", func(remote.Row) string { return "possibly out of date" }))
	}
	return remote.WriteTable(out, columns, l.tableLines(result.rows))
}

func (l listing) tableLines(rows []remote.Row) (lines []remote.Row) {
	if l.lines == nil {
		return rows
	}
	for _, row := range rows {
		lines = append(lines, l.lines(row)...)
	}
	return lines
}

// fetch returns the first rows up to a limit, unless that is 0.
func (l listing) fetch(conn *remote.Conn, args []string, match string, limit uint) (listed, error) {
	var rows []remote.Row
	isOver := func() bool { return limit > 0 && uint(len(rows)) > limit }
	err := l.source(conn, args, match, func(row remote.Row) bool {
		if matchesRow(match, row) {
			rows = append(rows, row)
		}
		return l.compare != nil || !isOver()
	})
	if err == nil && len(rows) == 0 && len(args) > 0 {
		err = l.exists(conn, args[0])
	}
	if l.compare != nil {
		slices.SortFunc(rows, l.compare)
		rows = slices.CompactFunc(rows, func(a, b remote.Row) bool { return l.compare(a, b) == 0 }) // a scan may repeat rows
	}
	if isOver() {
		return listed{rows: rows[:limit], more: true}, err
	}
	return listed{rows: rows}, err
}
