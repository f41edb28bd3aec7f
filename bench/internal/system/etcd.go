package system

import (
	"encoding/json"
	"errors"
	"net/http"
	"os/exec"
	"strings"
	"time"
)

func (s *System) startEtcd() {
	binary, err := exec.LookPath("etcd")
	if err != nil {
		s.b.Fatal("etcd is not on the PATH: use the benchmark's make target, which builds it")
	}
	nodes := s.layOut()
	var members []string
	for _, n := range nodes {
		n.Reached = s.advertise(n.PeerAddr)
		members = append(members, n.Name+"=http://"+n.Reached)
	}
	for _, n := range nodes {
		s.spawn(n, binary, "--name", n.Name, "--data-dir", "data", "--log-level", "error",
			"--listen-client-urls", "http://"+n.Addr, "--advertise-client-urls", "http://"+n.Addr,
			"--listen-peer-urls", "http://"+n.PeerAddr, "--initial-advertise-peer-urls", "http://"+n.Reached,
			"--initial-cluster", strings.Join(members, ","))
	}
}

// callEtcd posts a request to the node's JSON gateway, and decodes the reply.
func (n *Node) callEtcd(path, body string, timeout time.Duration, reply any) error {
	response, err := (&http.Client{Timeout: timeout}).Post("http://"+n.Addr+path, "application/json", strings.NewReader(body))
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return errors.New(path + ": " + response.Status)
	}
	return json.NewDecoder(response.Body).Decode(reply)
}

// PutEtcd writes a key through a node of etcd.
func (n *Node) PutEtcd(timeout time.Duration) error {
	return n.callEtcd("/v3/kv/put", `{"key": "aw==", "value": "dg=="}`, timeout, new(struct{}))
}

// etcdReady does a linearizable read.
func (n *Node) etcdReady() error {
	return n.callEtcd("/v3/kv/range", `{"key": "aw=="}`, time.Second, new(struct{}))
}

func (n *Node) leadsEtcd() bool {
	var status struct {
		Leader string
		Header struct {
			MemberID string `json:"member_id"`
		}
	}
	return n.callEtcd("/v3/maintenance/status", "{}", time.Second, &status) == nil && status.Leader == status.Header.MemberID
}
