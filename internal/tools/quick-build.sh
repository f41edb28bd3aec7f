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

# A package that is compiled for one test binary has that binary in its name, as in "store [store.test]".
if [[ $tool == */compile && $TOOLEXEC_IMPORTPATH =~ \.test]?$|^coordd/(integration|internal/testing)/ ]]; then
	exec "$tool" -dwarf=false -N -l "${@/#-pgoprofile=*/-pgoprofile=}"
fi
exec "$tool" "$@"
