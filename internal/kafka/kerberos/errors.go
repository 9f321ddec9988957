package kerberos

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/jcmturner/gokrb5/v8/iana/errorcode"
	"github.com/jcmturner/gokrb5/v8/messages"
)

// Part is the part of the configuration that probably causes an Error.
type Part int

// The parts of a login's configuration.
const (
	PartConf Part = iota
	PartKDC
	PartKeytab
	PartKey // the KDC has rejected it
	PartPrincipal
	PartService
	PartClock
)

// Error says why there is no ticket. It contains no key.
type Error struct {
	Part  Part
	Cause string
}

func (e *Error) Error() string { return e.Cause }

func errorf(part Part, format string, args ...any) error {
	return &Error{part, fmt.Sprintf(format, args...)}
}

// PartOf returns what to check after an error of this package.
func PartOf(err error) Part {
	if e, ok := errors.AsType[*Error](err); ok {
		return e.Part
	}
	return PartKDC
}

// explain names the cause if err is the KDC's rejection of a request for a ticket to server.
func (c *Client) explain(err error, server principal) error {
	e, ok := errors.AsType[messages.KRBError](err)
	if !ok {
		return err
	}
	if e.ErrorCode == errorcode.KRB_AP_ERR_SKEW || c.isSkewed(e.STime) {
		return clockError(e.STime)
	}
	switch e.ErrorCode {
	case errorcode.KDC_ERR_PREAUTH_FAILED:
		return c.keyError()
	case errorcode.KDC_ERR_C_PRINCIPAL_UNKNOWN, errorcode.KDC_ERR_WRONG_REALM:
		return errorf(PartPrincipal, "the KDC does not know the principal %s", c.name)
	case errorcode.KDC_ERR_CLIENT_REVOKED, errorcode.KDC_ERR_NAME_EXP, errorcode.KDC_ERR_KEY_EXPIRED:
		return errorf(PartPrincipal, "the account of %s is locked, disabled or expired: %s", c.name, errorcode.Lookup(e.ErrorCode))
	case errorcode.KDC_ERR_S_PRINCIPAL_UNKNOWN:
		if realm, ok := strings.CutPrefix(server.name, ticketService); ok {
			return errorf(PartConf, "the realm %s has no trust with %s, where %s places the broker", server.realm, realm, c.conf.source)
		}
		return errorf(PartService, "the KDC does not know the service principal %s", server)
	case errorcode.KDC_ERR_ETYPE_NOSUPP:
		return errorf(PartKeytab, "the KDC supports none of the requested AES encryption types for %s and %s", c.name, server)
	}
	return errorf(PartPrincipal, "the KDC issues no ticket for %s: %s %.100q", server, errorcode.Lookup(e.ErrorCode), e.EText)
}

func (c *Client) keyError() error {
	return errorf(PartKey, "the keytab's key of %s, version %d, is not the KDC's, so the keytab is probably outdated", c.name, c.keys.version)
}

func (c *Client) isSkewed(kdcTime time.Time) bool {
	return time.Since(kdcTime).Abs() > c.conf.clockSkew()
}

func clockError(kdcTime time.Time) error {
	ahead, direction := time.Since(kdcTime), "ahead of"
	if ahead < 0 {
		direction = "behind"
	}
	return errorf(PartClock, "this machine's clock is %s %s the KDC's", ahead.Abs().Round(10*time.Second), direction)
}
