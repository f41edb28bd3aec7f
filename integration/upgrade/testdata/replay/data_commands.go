package main

import (
	"io"

	"coordd/commands"
	"coordd/ring"
	"coordd/store"
)

// This file builds a machine with the data commands alone. It compiles against every release.

var table = commands.NewTable(commands.DataGroups()...)

func newReplica(_, _ int) *replica {
	s := store.New(ring.SlotOf)
	return &replica{table: table, store: s, engine: commands.NewEngine(table, s)}
}

func describeEffect(effect any) any { return effect }

func runStep([]*replica, []string) bool { return false }

func printSummary(io.Writer) {}
