package memory

import "testing"

func TestFewerTLSConnectionsFit(t *testing.T) {
	if plain, tls := MaxConnections(256<<20, false), MaxConnections(256<<20, true); plain != 4096 || tls != 2340 {
		t.Errorf("%d plain connections, %d with TLS", plain, tls)
	}
}
