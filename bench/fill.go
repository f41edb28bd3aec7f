package main

import (
	"context"
	"errors"
	"strconv"

	"coordd/resp"
)

// fillBatch is how many commands are on their way at once while data are made.
const fillBatch = 1000

// fill carries out the commands 0 to n-1, in order. ctx bounds it.
func fill(ctx context.Context, addr string, n int, command func(i int) []string) error {
	conns, closeAll, err := dialAll(ctx, addr, 1)
	defer closeAll()
	if err != nil {
		return err
	}
	for first := 0; first < n; first += fillBatch {
		var cmds [][]string
		for i := first; i < min(first+fillBatch, n); i++ {
			cmds = append(cmds, command(i))
		}
		if err := exchange(conns[0], cmds); err != nil {
			return errors.Join(ctx.Err(), err)
		}
	}
	return nil
}

// fillKeyspace writes all keys that redis-benchmark uses.
func fillKeyspace(ctx context.Context, to target) error {
	if to.sys.groups > 1 { // a pipeline keeps its order, so it would wait at every change of group
		return addKeys(ctx, to.addr, 0, keyspace)
	}
	return fill(ctx, to.addr, keyspace, setKey)
}

// sendAll runs commands that must succeed.
func sendAll(ctx context.Context, addr string, cmds [][]string) error {
	return fill(ctx, addr, len(cmds), func(i int) []string { return cmds[i] })
}

// ask does one command on a connection of its own and gives the reply's text.
func ask(ctx context.Context, addr string, cmd ...string) (string, error) {
	conns, closeAll, err := dialAll(ctx, addr, 1)
	defer closeAll()
	if err != nil {
		return "", err
	}
	r, err := conns[0].Do(cmd...)
	switch {
	case err != nil:
		return "", errors.Join(ctx.Err(), err)
	case r.IsError():
		return "", errors.New(r.Str)
	case r.Kind == resp.IntKind:
		return strconv.FormatInt(r.Int, 10), nil
	}
	return r.Str, nil
}
