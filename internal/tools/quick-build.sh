#!/bin/bash
# Usage: go test -toolexec quick-build.sh PACKAGE...
#
# Runs Go's tools for "make test" after "go install". The build flags must stay those of the
# installation, or its packages could not be reused. So this script makes the tests cheaper to compile
# instead. It changes no package that a server binary could take from the build cache.
tool=$1
shift

# Every core is busy throughout, so more threads in a tool would only add overhead.
export GOGC=off GOMEMLIMIT=1GiB GOMAXPROCS=1

flags=()
if [[ $tool == */compile ]] && [[ $* == *_test.go* || $TOOLEXEC_IMPORTPATH =~ ^coordd/(integration|internal/testing)/ ]]; then
	flags+=(-dwarf=false)
	# Most of these import go-redis, whose inlined methods would double their cost.
	if [[ $TOOLEXEC_IMPORTPATH =~ ^coordd/(client|cmd|integration|internal/testing|server) ]]; then
		flags+=(-l)
	fi
fi
exec "$tool" "${flags[@]}" "$@"
