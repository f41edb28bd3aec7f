package dashboard_test

import (
	"net/url"
	"testing"
)

func TestLocate(t *testing.T) {
	r := start(t, "3")
	path := func(keys string) string { return "/api/locate?keys=" + url.QueryEscape(keys) }
	host := `{"id":"` + r.node.Server().ID() + `","name":"` + r.node.Addr() + `","up":true}`
	r.expect(path("report"), 200, `[{"name":"report","slot":4432,"group":2,"leader":`+host+`,"replicas":[`+host+`]}]`, `"summary":""`)
	r.expect(path("web {web}:a"), 200, "share group 3 and a slot")
	r.expect(path(`"" "a b" "\xff"`), 200, `"name":"","slot":0,`, `"name":"a b","slot":9817,`, `"name":"\\xff","slot":7920,`, "are in 2 groups")
	r.expect(path(""), 200, `"keys":[]`)
	r.expect(path("it's"), 400, "unbalanced quotes")
}
