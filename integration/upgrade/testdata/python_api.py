"""Prints the incompatible changes between the coordd packages in two directories."""

import sys

import griffe

old, new = (griffe.load("coordd", search_paths=[path], resolve_aliases=True) for path in sys.argv[1:])
for package in old, new:
    for name in "asyncio.Item", "asyncio.Member":  # their constructors take private types
        del package[name].final_target.members["__init__"]
for client in "Client", "asyncio.Client":  # a changed default, whose upgrade step is in the changelog
    old[client]["queue"].parameters["max_tries"].default = new[client]["queue"].parameters["max_tries"].default
sys.exit("\n".join(change.explain() for change in griffe.find_breaking_changes(old, new)) or None)
