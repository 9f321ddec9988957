package bucket

import (
	"errors"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"time"
)

// The clients make three attempts, and differ in what they repeat: Amazon's repeats neither 408 nor 429, and none a download that
// breaks off. So this file decides for all stores. Every request may be repeated, since a write keeps its condition and Create
// recognises its own object.

// retryFor returns for how long a request that fails with err is repeated. That is half the timeout at most: a command gives up
// after all of it.
func (b *Bucket) retryFor(err error) time.Duration {
	response, _ := errors.AsType[statusError](err)
	switch {
	case response.throttled():
		return b.timeout / 2
	case response.full(), !response.temporary() && !lostConnection(err):
		return 0
	case !b.responded.Load() && errors.Is(err, errUnreachable): // the URL may be wrong
		return 0
	case !b.responded.Load():
		return b.timeout / 20
	case b.writer && lostConnection(err):
		return b.timeout / 6
	}
	return b.timeout / 2
}

// throttled reports whether the store asks for fewer requests. S3 passes on the throttling of its key service with status 400.
func (e statusError) throttled() bool {
	return e.status == http.StatusTooManyRequests || e.code == "SlowDown" || e.code == "ServerBusy" || strings.Contains(e.code, "Throttl")
}

// conflictCodes are S3's responses while another write of the key is in progress.
var conflictCodes = []string{"ConditionalRequestConflict", "OperationAborted"}

func (e statusError) temporary() bool {
	return e.status >= http.StatusInternalServerError && e.status != http.StatusNotImplemented ||
		e.status == http.StatusRequestTimeout || e.code == "RequestTimeout" || slices.Contains(conflictCodes, e.code)
}

// lostConnection reports whether a request got no response, or a part of one.
func lostConnection(err error) bool {
	_, broken := errors.AsType[*net.OpError](err)
	return broken || errors.Is(err, errUnreachable) || errors.Is(err, errIncomplete) || errors.Is(err, io.ErrUnexpectedEOF)
}
