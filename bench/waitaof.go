package main

import (
	"fmt"

	"coordd/resp"
)

// WAITAOF 1 1 returns when the master and one replica have synced the client's writes. It is
// the closest that Redis comes to coordd's durability.
var waitAOF = []string{"WAITAOF", "1", "1", "0"}

// receiveWaitAOF checks that both the master and a replica have synced.
func receiveWaitAOF(c *resp.Client) error {
	r, err := receive(c)
	if err != nil {
		return err
	}
	if len(r.Elems) != 2 || r.Elems[0].Int < 1 || r.Elems[1].Int < 1 {
		return fmt.Errorf("WAITAOF did not confirm the master and a replica: %q", r.Append(nil, resp.RESP2))
	}
	return nil
}
