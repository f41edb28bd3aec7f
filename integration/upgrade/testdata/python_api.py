"""Prints the incompatible changes between the coordd packages in two directories."""

import sys

import griffe

old, new = (griffe.load("coordd", search_paths=[path], resolve_aliases=True) for path in sys.argv[1:])
for client, parameter in ("Client", "background"), ("asyncio.Client", "sender"):
    if parameter in old[client].parameters:  # of a private type, so only connect could call this constructor
        del old[client].final_target.members["__init__"]
sys.exit("\n".join(change.explain() for change in griffe.find_breaking_changes(old, new)) or None)
