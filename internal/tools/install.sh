#!/bin/bash
# Usage: install.sh SET
#
# Installs a set of programs for the tests and benchmarks; the sets are at the end of this file.
# A failed install is only a warning. The tests that need the program report it.
set -u

cache=${CACHE_DIR:-${XDG_CACHE_HOME:-$HOME/.cache}/coordd}
locks=$(dirname "${BASH_SOURCE[0]}")/conda
root=$(dirname "${BASH_SOURCE[0]}")/../..

# has_versions DIRECTORY NAME=VERSION... succeeds if a conda environment has those packages.
has_versions() {
	local dir=$1 package
	shift
	for package; do
		compgen -G "$dir/conda-meta/${package/=/-}[-.]*json" >/dev/null || return
	done
}

# from_conda NAME PACKAGE... creates an environment from conda-forge, if micromamba is available.
# On linux/amd64, conda/NAME.txt replaces the packages: it pins them and all their dependencies.
# With UPDATE_LOCKS=1 the packages are resolved again, and that file is rewritten.
from_conda() {
	local dir=$cache/$1 lock=$locks/$1.txt packages=("${@:2}")
	command -v micromamba >/dev/null || return 0
	if [ "$(uname -sm)" != "Linux x86_64" ] || [ ! -f "$lock" ]; then
		lock=
	fi
	if [ -z "${UPDATE_LOCKS:-}" ]; then
		[ -z "$lock" ] || mapfile -t packages <"$lock"
		has_versions "$dir" "${packages[@]}" && return
	fi
	echo "installing ${*:2} into $dir"
	# An environment works only at the path where it was created, so the old one steps aside.
	rm -rf "$dir.old"
	[ ! -d "$dir" ] || mv "$dir" "$dir.old"
	if ! micromamba create -y -q -p "$dir" --override-channels -c conda-forge "${packages[@]}" >/dev/null; then
		rm -rf "$dir"
		[ ! -d "$dir.old" ] || mv "$dir.old" "$dir"
		echo "could not install ${*:2} from conda-forge" >&2
		return
	fi
	rm -rf "$dir.old"
	if [ -n "${UPDATE_LOCKS:-}" ] && [ -n "$lock" ]; then
		LC_ALL=C ls "$dir/conda-meta" | sed -nE 's/-([^-]+)-[^-]+\.json$/=\1/p' >"$lock"
	fi
}

has_programs() {
	local program
	for program; do
		command -v "$program" >/dev/null || return
	done
}

as_root() {
	if [ "$(id -u)" = 0 ]; then
		"$@"
	else
		sudo -n "$@"
	fi
}

# from_apt SERVICES PACKAGE... installs Debian packages. It disables the services that they
# start, to keep the default ports free.
from_apt() {
	local service services=$1
	shift
	echo "installing $*"
	if ! has_programs apt-get || ! as_root apt-get update -qq >/dev/null ||
		! as_root env DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends "$@" >/dev/null; then
		echo "could not install $*; tests and benchmarks that need them will fail" >&2
	elif [ -d /run/systemd/system ]; then
		for service in $services; do
			as_root systemctl disable --now "$service" >/dev/null 2>&1 || true
		done
	fi
}

case ${1:-} in
redis-conda) # The Makefile puts the first on the PATH. Package internal/testing/redistest finds the others.
	for version in "${REDIS_VERSION:-7.4}" 7.2 8.8; do
		from_conda "redis-$version" "redis-server=$version"
	done
	from_conda valkey-9 valkey-server=9.1
	;;
redis) # The fallback. If it is older than 7.4, the replies that changed since 7.0 are not compared.
	has_programs redis-server redis-cli redis-benchmark || from_apt redis-server redis-server redis-tools
	;;
etcd) # Go does nothing if the binary is up to date.
	CGO_ENABLED=0 GOFLAGS=-trimpath go build -C "$root/bench/etcdserver" -o "$cache/etcd/bin/etcd" go.etcd.io/etcd/server/v3 ||
		echo "could not build etcd; benchmarks that need it will fail" >&2
	;;
monitoring-tools)
	has_programs prometheus promtool chromium || from_apt prometheus prometheus chromium
	;;
dns-tools)
	has_programs dig haproxy dnsmasq unbound || from_apt "haproxy unbound" bind9-dnsutils haproxy dnsmasq-base unbound
	;;
container-tools)
	has_programs podman runc /usr/lib/podman/aardvark-dns systemd-nspawn containerd /usr/lib/cni/bridge ||
		from_apt "" podman runc netavark aardvark-dns iptables systemd-container procps containerd containernetworking-plugins
	;;
qemu) # Tests run qemu-aarch64 by name, so nothing is registered with binfmt_misc.
	has_programs qemu-aarch64 || from_apt "" qemu-user
	;;
python-redis) # Debian has the oldest supported redis-py.
	/usr/bin/python3 -c 'import redis, pytest, eventlet' 2>/dev/null || from_apt "" python3-redis python3-pytest python3-eventlet
	;;
python-tools) # A recent redis-py, the tools that check and build client/python, and frameworks to run on it.
	from_conda python python=3.11 redis-py=7.4 pytest=9.1 ruff=0.16 mypy=2.3 griffe=2.0 flit-core=3.12 pip=26 \
		django=5.2 gevent=26.4 gunicorn=25.3 rq=2.4
	;;
deploy-tools)
	from_conda deploy-tools actionlint=1.7 goreleaser=2.11 kubernetes-helm=4.2 docker-compose=5.1
	;;
kubernetes)
	from_conda kubernetes kubernetes-server=1.34 kubernetes-node=1.34 kubernetes-client=1.34 etcd=3.4 coredns=1.8
	;;
nginx)
	from_conda nginx nginx=1.31 jq=1.8
	;;
*)
	echo "install.sh: unknown set '${1:-}'" >&2
	exit 2
	;;
esac
