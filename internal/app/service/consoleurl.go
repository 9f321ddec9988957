package service

import (
	"net"
	"net/url"
	"strconv"
)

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
