package main

import (
	"context"
	"fmt"

	"coordd/cmd/coordd/internal/remote"
)

// This file catches mistyped names, since the server takes any name for an empty queue or pool.

// check runs requireQueue or requirePool on a connection of its own.
func (db *database) check(ctx context.Context, require func(*remote.Conn, string) error, name string) error {
	conn, err := db.dial(ctx)
	if err != nil {
		return err
	}
	defer conn.Close()
	return require(conn, name)
}

// requireQueue passes if the user may not find out.
func (db *database) requireQueue(conn *remote.Conn, queue string) error {
	if _, isListed, err := listedQueue(conn, queue); err != nil || isListed {
		return unlessDenied(err)
	}
	reply, err := conn.Call("QUEUEINFO", queue)
	if info := (remote.Row{Reply: reply}); err != nil || info.Number("ready")+info.Number("dead") > 0 {
		return unlessDenied(err)
	}
	return db.noSuch("queue", queue)
}

// requirePool is like requireQueue.
func (db *database) requirePool(conn *remote.Conn, pool string) error {
	if members, err := conn.Call("PICKINFO", pool, "FULL"); err != nil || len(members.Elems) > 0 {
		return unlessDenied(err)
	}
	return db.noSuch("pool", pool)
}

func (db *database) noSuch(kind, name string) error {
	return fmt.Errorf("database %d has no %s %s; coordd %[2]s list shows the names", db.number, kind, remote.Printable(name))
}

func unlessDenied(err error) error {
	if remote.Code(err) == "NOPERM" {
		return nil
	}
	return err
}

// listedQueue returns a queue's row of coordd queue list.
func listedQueue(conn *remote.Conn, queue string) (row remote.Row, isListed bool, err error) {
	err = conn.Scan([]string{"QUEUESCAN"}, []string{"MATCH", literalPattern(queue), "FULL"}, func(found remote.Row) bool {
		row, isListed = found, true
		return false
	})
	return row, isListed, err
}
