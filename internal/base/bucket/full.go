package bucket

import (
	"errors"
	"net/http"
	"syscall"
)

// ErrFull is returned for a write for which the disk or a quota has no room.
var ErrFull = errors.New("the store is full")

// full reports whether a backend's error means that there is no room.
func full(err error) bool {
	response, _ := errors.AsType[statusError](err)
	return response.full() || errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT)
}

// full recognises MinIO's and Ceph's responses. Amazon, Google and Azure have no such limit.
func (e statusError) full() bool {
	return e.status == http.StatusInsufficientStorage || e.code == "XMinioAdminBucketQuotaExceeded" || e.code == "QuotaExceeded"
}
