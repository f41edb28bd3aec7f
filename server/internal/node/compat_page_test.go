package node

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"coordd/commands"
)

// compatibilityText writes docs/reference/COMPATIBILITY.md.
func compatibilityText(t *commands.Table, commandsPage string) string {
	b := newBook(t)
	all := ofRedis()
	count := map[support]int{}
	for _, c := range all {
		s, _ := b.judge(c.name)
		count[s]++
	}
	var w strings.Builder
	fmt.Fprintf(&w, "Of the %d commands and subcommands in Redis 7.4, coordd supports %d; %d of these differ "+
		"as noted below. %d are refused, with an error that says why and what to use instead.",
		len(all), count[offered]+count[differs], count[differs], count[refused])
	if n := count[missing]; n > 0 {
		fmt.Fprintf(&w, " %d are still to come.", n)
	}
	w.WriteString("\n\nError messages match those of Redis. " +
		"[DIFFERENCES.md](DIFFERENCES.md) covers the differences that apply to all commands. " +
		"[The source of this page](../../commands/differences.go) gives the reason for each difference below.\n")
	for _, group := range groups(all) {
		b.writeGroup(&w, group)
	}
	b.writeOwn(&w, commandsPage)
	return w.String()
}

// writeGroup lists the commands without a note, and has a row for each note.
func (b *book) writeGroup(w *strings.Builder, group string) {
	var same, verdicts, rows []string
	names := map[string][]string{} // by verdict
	for _, c := range ofRedis() {
		switch s, note := b.judge(c.name); {
		case c.group != group:
		case s == offered && note == "":
			same = append(same, shown(c.name))
		default:
			verdict := statusWords[s] + cell(note)
			if names[verdict] == nil {
				verdicts = append(verdicts, verdict)
			}
			names[verdict] = append(names[verdict], shown(c.name))
		}
	}
	for _, verdict := range verdicts {
		rows = append(rows, fmt.Sprintf("| %s | %s |\n", strings.Join(names[verdict], ", "), verdict))
	}
	fmt.Fprintf(w, "\n## %s\n", group)
	if len(same) > 0 {
		fmt.Fprintf(w, "\nAs in Redis: %s.\n", strings.Join(same, ", "))
	}
	if len(rows) > 0 {
		w.WriteString("\n| command | difference |\n|---|---|\n" + strings.Join(rows, ""))
	}
}

// statusWords begin the note of a command that is not supported.
var statusWords = map[support]string{refused: "**Refused:** ", missing: "**Not yet supported.**"}

// writeOwn writes the section on commands that Redis 7.4 does not have, except those whose syntax is on the page of commands.
func (b *book) writeOwn(w *strings.Builder, commandsPage string) {
	w.WriteString("\n## Commands not in Redis 7.4\n\n" +
		"[COMMANDS.md](COMMANDS.md) documents coordd's own commands, which are left out here, and [the next section](#commands-from-redis-8-and-valkey-9) " +
		"those from Redis 8 and Valkey 9.\n\n| command | arguments | summary |\n|---|---|---|\n")
	var reasons []string
	refusedFor := map[string][]string{} // names by reason
	own := b.own()
	for _, group := range slices.Sorted(maps.Keys(own)) {
		for _, s := range own[group] {
			container, _, _ := strings.Cut(s.Name, "|")
			if strings.Contains(commandsPage, "\n"+shown(container)+" ") {
				continue
			}
			status, reason := b.judge(s.Name)
			if status != refused {
				fmt.Fprintf(w, "| %s | %s | %s |\n", shown(s.Name), code(s.Syntax), cell(s.Summary))
				continue
			}
			if refusedFor[reason] == nil {
				reasons = append(reasons, reason)
			}
			refusedFor[reason] = append(refusedFor[reason], shown(s.Name))
		}
	}
	for _, reason := range reasons {
		fmt.Fprintf(w, "| %s | | %s |\n", strings.Join(refusedFor[reason], ", "), statusWords[refused]+cell(reason))
	}
}

// shown is a command's name as people write it.
func shown(name string) string { return strings.ToUpper(strings.Replace(name, "|", " ", 1)) }

// cell makes a text fit for a table.
func cell(text string) string { return strings.ReplaceAll(text, "|", "\\|") }

func code(syntax string) string {
	if syntax == "" {
		return ""
	}
	return "`" + cell(syntax) + "`"
}
