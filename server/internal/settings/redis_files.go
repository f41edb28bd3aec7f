package settings

import "cmp"

// RedisFiles says where Redis would keep its data, if it were started with the same arguments and config file.
type RedisFiles struct {
	RDB, AOF, AOFDir string // names
	Dir              string // "" for the working directory
}

// redisFiles takes the values that were given. Redis reads no environment variable.
func (v Values) redisFiles() RedisFiles {
	dir := v["dir"].Text
	if v["dir"].From == envName("dir") {
		dir = v["dir"].replaced
	}
	return RedisFiles{
		RDB:    cmp.Or(v["dbfilename"].Text, "dump.rdb"),
		AOF:    cmp.Or(v["appendfilename"].Text, "appendonly.aof"),
		AOFDir: cmp.Or(v["appenddirname"].Text, "appendonlydir"),
		Dir:    dir,
	}
}
