package kerberos

import (
	"context"
	"encoding/binary"
	"errors"
	"net"
	"slices"
	"strings"
	"testing"
)

// serveSRV responds to one DNS query: for the realm's KDCs with kdc.test:750, and else with no record.
func serveSRV(conn net.Conn) {
	defer conn.Close()
	query := make([]byte, 512)
	n, err := conn.Read(query)
	if err != nil {
		return
	}
	name, _, _ := strings.Cut(string(query[14:n]), "\x00")
	response := []byte(string(query[2:4]) + "\x85\x80\x00\x01\x00\x00\x00\x00\x00\x00" + name + "\x00\x00\x21\x00\x01")
	if name == "\x09_kerberos\x04_udp\x01A\x04TEST" {
		response[7] = 1 // the number of records
		response = append(response, "\xc0\x0c\x00\x21\x00\x01\x00\x00\x00\x01\x00\x10\x00\x00\x00\x00\x02\xee\x03kdc\x04test\x00"...)
	}
	_, _ = conn.Write(append(binary.BigEndian.AppendUint16(nil, uint16(len(response))), response...))
}

//lockstep:race
func TestKDCs_FromConfOrDNS(t *testing.T) {
	t.Parallel()
	c := &Client{
		conf: parsed(t, "[realms]\nB.TEST = {\nkdc = one.test\nkdc = tcp/two.test:750 [::1]\n}"),
		resolver: &net.Resolver{PreferGo: true, Dial: func(context.Context, string, string) (net.Conn, error) {
			client, server := net.Pipe()
			go serveSRV(server)
			return client, nil
		}},
	}
	for realm, want := range map[string][]string{"A.TEST": {"kdc.test.:750"}, "B.TEST": {"one.test:88", "two.test:750", "[::1]:88"}} {
		if got, err := c.kdcs(t.Context(), realm); err != nil || !slices.Equal(got, want) {
			t.Errorf("%s: %q, %v; want %q", realm, got, err, want)
		}
	}
	_, err := c.kdcs(t.Context(), "C.TEST")
	wantError(t, err, PartConf, "nor DNS names a KDC for the realm C.TEST")
}

//lockstep:race
func TestReadFrame_RejectsAnotherProtocol(t *testing.T) {
	t.Parallel()
	if _, err := readFrame(strings.NewReader("HTTP/1.1 400 Bad Request\r\n")); !errors.Is(err, errNotKDC) {
		t.Error(err)
	}
}
