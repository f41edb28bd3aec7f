# Reads the output of go test, and prints the package and the name of each failure.
# A package's name comes last in its output, so its failures wait in found.

/^ *--- FAIL: / { found[++count] = $3 }

/^panic: test timed out/ { isTimeout = 1; next }
isTimeout && /^\t\t(Test|Fuzz|Example)/ { found[++count] = $1 " (timed out)" }
isTimeout && /^goroutine / { isTimeout = 0 }

# Go does not say which test a crashed goroutine belongs to, but its stack, which comes first, may name one.
/^(panic|fatal error): / && crash == "" { crash = substr($0, 1, 200) }
crash != "" && /^goroutine / { stacks++ }
stacks == 1 && crashed == "" && match($0, /\.(Test|Fuzz|Example)[A-Za-z0-9_]*/) && !/^\t/ {
	crashed = substr($0, RSTART + 1, RLENGTH - 1) " "
}

/^FAIL\t/ {
	if (crash != "") found[++count] = crashed "(" crash ")"
	if (/\[(build|setup) failed\]$/) found[++count] = $3 " " $4
	if (count == 0) found[++count] = "(outside of a test)"
	for (i = 1; i <= count; i++) print "FAILED: " $2 " " found[i]
}

/^(FAIL|ok  )\t/ { count = stacks = isTimeout = 0; crash = crashed = "" }
