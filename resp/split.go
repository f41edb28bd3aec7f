package resp

// SplitArgs splits a line into arguments with the quoting rules that redis-cli, inline
// commands and redis.conf share. It fails if quotes are unbalanced.
func SplitArgs(line string) ([]string, error) { return splitWords([]byte(line)) }
