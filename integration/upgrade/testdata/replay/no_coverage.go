package main

import "coordd/commands"

type coverage struct{}

func (coverage) watch(*commands.Table) {}

func (coverage) missed() string { return "" }
