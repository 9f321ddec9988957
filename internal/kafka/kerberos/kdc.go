package kerberos

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/jcmturner/gokrb5/v8/iana/errorcode"
	"github.com/jcmturner/gokrb5/v8/messages"
)

const (
	requestTimeout = 4 * time.Second
	// nextKDCAfter is how long a KDC may be silent before the next one is tried too. The first one may be in the site that has failed.
	nextKDCAfter     = 300 * time.Millisecond
	maxResponseBytes = 1 << 20
)

var errNotKDC = errors.New("the response is not that of a KDC")

// kdcs returns the addresses of a realm's KDCs, from krb5.conf or else from DNS.
func (c *Client) kdcs(ctx context.Context, realm string) (addrs []string, err error) {
	listed := c.conf.list("realms", realm, "kdc")
	for _, addr := range listed {
		if strings.Contains(addr, "://") {
			continue
		}
		addr = strings.TrimPrefix(strings.TrimPrefix(addr, "tcp/"), "udp/")
		if _, _, err := net.SplitHostPort(addr); err != nil {
			addr = net.JoinHostPort(strings.Trim(addr, "[]"), "88")
		}
		addrs = append(addrs, addr)
	}
	switch {
	case len(addrs) > 0:
		return addrs, nil
	case len(listed) > 0:
		return nil, errorf(PartConf, "%s names only HTTPS proxies for the realm %s, and Lockstep needs a kdc with host and port", c.conf.source, realm)
	case c.conf.disables("dns_lookup_kdc"):
		return nil, errorf(PartConf, "%s names no kdc for the realm %s", c.conf.source, realm)
	}
	return c.lookUpKDCs(ctx, realm)
}

func (c *Client) lookUpKDCs(ctx context.Context, realm string) (addrs []string, err error) {
	for _, network := range []string{"tcp", "udp"} {
		var records []*net.SRV
		_, records, err = c.resolver.LookupSRV(ctx, "kerberos", network, realm+".")
		for _, r := range records {
			addrs = append(addrs, net.JoinHostPort(r.Target, strconv.Itoa(int(r.Port))))
		}
		if len(addrs) > 0 {
			return addrs, nil
		}
	}
	return nil, errorf(PartConf, "neither %s nor DNS names a KDC for the realm %s: %v", c.conf.source, realm, err)
}

// send returns the first response of a realm's KDCs. A rejection is an error of type messages.KRBError.
func (c *Client) send(ctx context.Context, realm string, request []byte) ([]byte, error) {
	addrs, err := c.kdcs(ctx, realm)
	if err != nil {
		return nil, err
	}
	response, err := firstResponse(ctx, addrs, request)
	if err != nil {
		return nil, errorf(PartKDC, "no KDC of the realm %s is reachable at %.200s: %v", realm, strings.Join(addrs, ", "), err)
	}
	var rejection messages.KRBError
	if rejection.Unmarshal(response) == nil {
		return nil, rejection
	}
	return response, nil
}

// firstResponse tries each address by TCP, then each by UDP. Earlier attempts continue while later ones start.
func firstResponse(ctx context.Context, addrs []string, request []byte) (_ []byte, firstErr error) {
	type result struct {
		response []byte
		err      error
	}
	var wg sync.WaitGroup
	defer wg.Wait()
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	attempts := 2 * len(addrs)
	results := make(chan result, attempts)
	for started, failed := 0, 0; failed < attempts; {
		if started < attempts {
			network, addr := []string{"tcp", "udp"}[started/len(addrs)], addrs[started%len(addrs)]
			started++
			wg.Go(func() {
				response, err := roundTrip(ctx, network, addr, request)
				results <- result{response, cmp.Or(err, checkResponse(response))}
			})
		}
		select {
		case r := <-results:
			if r.err == nil {
				return r.response, nil
			}
			failed, firstErr = failed+1, cmp.Or(firstErr, r.err)
		case <-time.After(min(nextKDCAfter, requestTimeout/time.Duration(attempts))):
		case <-ctx.Done():
			return nil, errors.New("no response in time")
		}
	}
	return nil, firstErr
}

// checkResponse returns an error if another KDC, or another transport, may do better.
func checkResponse(response []byte) error {
	const asResponse, tgsResponse = 0x6b, 0x6d // ASN.1 tags
	var e messages.KRBError
	switch {
	case len(response) > 0 && (response[0] == asResponse || response[0] == tgsResponse):
	case e.Unmarshal(response) != nil:
		return errNotKDC
	case e.ErrorCode == errorcode.KRB_ERR_RESPONSE_TOO_BIG || e.ErrorCode == errorcode.KDC_ERR_SVC_UNAVAILABLE:
		return errors.New(errorcode.Lookup(e.ErrorCode))
	}
	return nil
}

func roundTrip(ctx context.Context, network, addr string, request []byte) ([]byte, error) {
	conn, err := (&net.Dialer{}).DialContext(ctx, network, addr)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { _ = conn.SetDeadline(time.Now()) })()
	if network == "tcp" {
		request = slices.Concat(binary.BigEndian.AppendUint32(nil, uint32(len(request))), request)
	}
	if _, err := conn.Write(request); err != nil {
		return nil, err
	}
	if network == "tcp" {
		return readFrame(conn)
	}
	datagram := make([]byte, 64<<10)
	n, err := conn.Read(datagram)
	return datagram[:n], err
}

func readFrame(r io.Reader) ([]byte, error) {
	var size uint32
	if err := binary.Read(r, binary.BigEndian, &size); err != nil {
		return nil, err
	}
	if size > maxResponseBytes {
		return nil, errNotKDC
	}
	frame := make([]byte, size)
	_, err := io.ReadFull(r, frame)
	return frame, err
}
