package main

// assignHTTPPorts gives each node the next free port from --http-port on.
func (o localOptions) assignHTTPPorts(nodes []localNode) (release func(), err error) {
	ports, release, err := claimPorts(nodes, o.httpPort, "HTTP", "--http-port")
	for i, port := range ports {
		nodes[i].httpAddr = loopbackAddr(port)
	}
	return release, err
}

func (o localOptions) httpArgs(node localNode) []string {
	if o.tls && node.httpAddr != "" {
		return []string{"--http-addr", node.httpAddr, "--http-tls", "yes"}
	}
	return []string{"--http-addr", node.httpAddr}
}

// dashboardURLs returns the URL of each node that serves HTTP.
func dashboardURLs(nodes []localNode, tls bool) (urls []string) {
	scheme := "http://"
	if tls {
		scheme = "https://"
	}
	for _, n := range nodes {
		if n.httpAddr != "" {
			urls = append(urls, scheme+n.httpAddr+"/")
		}
	}
	return urls
}
