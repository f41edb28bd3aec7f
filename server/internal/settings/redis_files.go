package settings

import "cmp"

// RedisFiles says where Redis would keep its data, if it were started with the same arguments and config file.
type RedisFiles struct {
	RDB, AOF, AOFDir string // names
	InWorkingDir     bool   // and not in Settings.Dir
}

// redisFiles takes the values that were given. Redis reads no environment variable.
func (v Values) redisFiles() RedisFiles {
	dir, given := v["dir"]
	return RedisFiles{
		RDB:          cmp.Or(v["dbfilename"].Text, "dump.rdb"),
		AOF:          cmp.Or(v["appendfilename"].Text, "appendonly.aof"),
		AOFDir:       cmp.Or(v["appenddirname"].Text, "appendonlydir"),
		InWorkingDir: !given || dir.From == envName("dir"),
	}
}
