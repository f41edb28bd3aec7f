package runner

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// chartsDir is the directory of the charts, relative to the page.
const chartsDir = "charts"

// print writes a line of Markdown to standard output and to the page.
func (b *B) print(newBlock bool, line string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if newBlock && b.page.Len() > 0 {
		line = "\n" + line
	}
	fmt.Println(line)
	fmt.Fprintln(&b.page, line)
}

// Text prints a heading or a paragraph.
func (b *B) Text(format string, args ...any) { b.print(true, fmt.Sprintf(format, args...)) }

// Table begins a table. Columns are separated by "|". The first few have text, and the others figures.
func (b *B) Table(textColumns int, columns string) {
	figureColumns := strings.Count(columns, "|") + 1 - textColumns
	b.Text("| %s |\n|%s%s", columns, strings.Repeat(" --- |", textColumns), strings.Repeat(" ---: |", figureColumns))
}

// Row adds a line to the table. A figure that was not measured, NaN, shows as a dash.
func (b *B) Row(format string, args ...any) {
	b.print(false, "| "+strings.ReplaceAll(fmt.Sprintf(format, args...), "NaN", "-")+" |")
}

// Chart shows an SVG picture, if a page is written.
func (b *B) Chart(file, title string, svg []byte) {
	if b.out != "" {
		b.Text("![%s](%s/%s)", title, chartsDir, file)
		b.mu.Lock()
		defer b.mu.Unlock()
		b.charts[file] = svg
	}
}

// Count returns "1 thing" or "2 things".
func Count(n int, thing string) string {
	if n == 1 {
		return "1 " + thing
	}
	return fmt.Sprintf("%d %ss", n, thing)
}

// writePage saves the output and its charts. A shared page keeps its other sections.
func (b *B) writePage(shared bool) (err error) {
	if b.out == "" {
		return nil
	}
	page, dir := b.page.String(), filepath.Join(filepath.Dir(b.out), chartsDir)
	if shared {
		page = mergeSections(readFile(b.out), page)
	}
	for file, svg := range b.charts {
		err = errors.Join(err, os.MkdirAll(dir, 0o755), os.WriteFile(filepath.Join(dir, file), svg, 0o644))
	}
	b.Log("writing ", b.out)
	return errors.Join(err, os.WriteFile(b.out, []byte(page), 0o644))
}
