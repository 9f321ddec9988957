package service

import (
	"net"
	"net/url"
	"strconv"

	"lockstep/internal/app/apitoken"
	"lockstep/internal/base/input"
)

// announce says where the API and the console are.
func (n *Node) announce(listener net.Addr) {
	console := consoleURL(listener, n.cfg.API.TLS != nil)
	n.log.Info("listening", "api", listener.String(), "console", console, "data_dir", input.Absolute(n.cfg.Node.DataDir))
	if token, err := apitoken.Read(n.tokens.file); err == nil && n.opts.SignIn != nil && len(n.cfg.API.TokenList()) == 0 {
		n.opts.SignIn(apitoken.Link(console, token))
	}
}

// consoleURL returns where a browser on this machine finds the console.
func consoleURL(listener net.Addr, tls bool) string {
	u := url.URL{Scheme: "http", Host: listener.String(), Path: "/"}
	if tls {
		u.Scheme = "https"
	}
	if tcp, ok := listener.(*net.TCPAddr); ok && tcp.IP.IsUnspecified() {
		u.Host = net.JoinHostPort("localhost", strconv.Itoa(tcp.Port))
	}
	return u.String()
}
