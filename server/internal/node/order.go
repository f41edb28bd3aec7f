package node

import "net"

// ordered makes commands from ln's connections keep their arrival order. It returns ln
// itself if that is nil or the node is only checking its ports.
func (n *Node) ordered(ln net.Listener, secure bool) net.Listener {
	if n.handler == nil {
		return ln
	}
	wrapped, err := n.handler.Listen(ln, secure)
	if err != nil {
		n.log.Warn("a PUBLISH may overtake an unconfirmed SUBSCRIBE on this port", "addr", ln.Addr(), "error", err)
		return ln
	}
	return wrapped
}
