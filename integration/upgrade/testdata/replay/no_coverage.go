package main

import (
	"io"

	"coordd/commands"
)

func countCalls(*commands.Table) {}

func printSummary(io.Writer) {}
