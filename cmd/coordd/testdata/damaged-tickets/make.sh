#!/bin/bash
# Usage: make.sh COORDD-0.3.0 [PORT]. Writes the files of this directory; needs redis-cli and python3.
#
#   log.zip       the data directory of a node that panicked when a ticket expired
#   snapshot.zip  the same commands, but with SAVE and a kill before that expiry
#   backup        taken just after that SAVE
set -eu
coordd=$1 port=${2:-21700} out=$(cd "$(dirname "$0")" && pwd) tmp=$(mktemp -d)
trap 'kill -9 $(jobs -p) 2>/dev/null || true; rm -r "$tmp"' EXIT

r() { redis-cli -p "$port" "$@" | xargs; }
pick() { r -r "$1" "${@:3}" PICK "$2" LEAST PX "${px:-3600000}"; }

# Of two groups, {a} and {b} are in different ones.
damage() {
	lease=$(r LEASE GRANT 3600000)
	r SET lease "$lease"
	for pool in repeated released leased shrunk ahead; do r SADD "{a}$pool" x y z; done
	pick 4 '{a}repeated'
	pick 4 '{a}released'
	pick 4 '{a}leased' LEASE DO "$lease"
	pick 9 '{a}shrunk' LEASE DO "$lease"
	r SADD '{a}expired' x y z
	px=3000 pick 3 '{a}expired'
	pick 9 '{a}ahead'
	r COPY '{a}repeated' '{b}repeated'
	for pool in released leased shrunk expired ahead; do r RENAME "{a}$pool" "{b}$pool"; done
	pick 3 '{b}repeated'
	pick 4 '{b}released'
	r PICKDONE '{b}released' 5 8
	pick 2 '{b}leased' LEASE DO "$lease"
	pick 1 '{b}shrunk'
	r SREM '{b}shrunk' y
	pick 1 '{b}expired'
	r SET token "$(r LOCK '{b}lock' owner 3600000)"
}

for kind in log snapshot; do
	"$coordd" serve --addr "127.0.0.1:$port" --peer-addr "127.0.0.1:$((port + 1))" --dir "$tmp/$kind" --groups 2 --raft-log bolt &
	until [ "$(r MSET '{a}' 1 '{b}' 2)" = OK ]; do sleep 0.2; done
	damage
	if [ $kind = snapshot ]; then
		r SAVE
		"$coordd" backup --addr "127.0.0.1:$port" "$out/backup"
		kill -9 $!
	fi
	wait $! || true
	(cd "$tmp/$kind" && rm -f ballast && python3 -m zipfile -c "$out/$kind.zip" ./*)
done
