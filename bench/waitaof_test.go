package main

import (
	"strings"
	"testing"

	"coordd/resp"
)

func TestEachPipelineEndsWithWaitAOF(t *testing.T) {
	for _, replicas := range []int64{1, 0} {
		seen := make(chan string, 10)
		addr := serve(t, func(cmd []string) resp.Reply {
			seen <- cmd[0]
			if cmd[0] == "WAITAOF" {
				return resp.Array(resp.Int(1), resp.Int(replicas))
			}
			return resp.OK
		})
		_, err := load{clients: 1, depth: 2, requests: 3, steps: set, waitAOF: true}.run(t.Context(), addr)
		var got []string
		for len(seen) > 0 {
			got = append(got, <-seen)
		}
		if replicas == 0 && (err == nil || !strings.Contains(err.Error(), "did not confirm")) {
			t.Errorf("no replica has synced: error %v", err)
		}
		if replicas == 1 && (err != nil || strings.Join(got, " ") != "SET SET WAITAOF SET WAITAOF") {
			t.Errorf("sent %v, error %v", got, err)
		}
	}
}
