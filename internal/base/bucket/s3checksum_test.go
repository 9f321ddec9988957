package bucket

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"hash/crc32"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
)

const crcHeader = "X-Amz-Checksum-Crc32c"

// checksCRC32C rejects a wrong one as Amazon does.
func checksCRC32C(store http.Handler, w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	sum := binary.BigEndian.AppendUint32(nil, crc32.Checksum(body, crc32.MakeTable(crc32.Castagnoli)))
	if r.Header.Get(crcHeader) != base64.StdEncoding.EncodeToString(sum) {
		reject(w, http.StatusBadRequest, "BadDigest")
		return
	}
	r.Body = io.NopCloser(bytes.NewReader(body))
	store.ServeHTTP(w, r)
}

func rejecting(status int, code string) front {
	return func(_ http.Handler, w http.ResponseWriter, _ *http.Request) { reject(w, status, code) }
}

func TestS3_UsesCRC32COnlyWhereItIsChecked(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		probed, later front  // handle the requests with a CRC32C
		want          string // the checksums of two uploads' requests
	}{
		"checks it":          {checksCRC32C, checksCRC32C, "crc crc"},
		"ignores it":         {http.Handler.ServeHTTP, nil, "md5 md5"},
		"requires MD5":       {rejecting(http.StatusBadRequest, "InvalidRequest"), nil, "md5 md5"},
		"does not know it":   {rejecting(http.StatusNotImplemented, "NotImplemented"), nil, "md5 md5"},
		"denies it":          {rejecting(http.StatusForbidden, "AccessDenied"), nil, "md5 md5"},
		"requires MD5 later": {checksCRC32C, rejecting(http.StatusBadRequest, "InvalidRequest"), "crc md5 md5"},
		"no longer knows it": {checksCRC32C, rejecting(http.StatusNotImplemented, "NotImplemented"), "crc md5 md5"},
		"later denies it":    {checksCRC32C, rejecting(http.StatusForbidden, "SignatureDoesNotMatch"), "crc md5 md5"},
		"stores and rejects it": {func(store http.Handler, w http.ResponseWriter, r *http.Request) {
			store.ServeHTTP(httptest.NewRecorder(), r)
			reject(w, http.StatusBadRequest, "BadDigest")
		}, nil, "md5 md5"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var probed atomic.Bool
			sums := make(chan string, 10)
			b := open(t, fakeS3(t, func(store http.Handler, w http.ResponseWriter, r *http.Request) {
				crc, md5 := r.Header.Get(crcHeader) != "", r.Header.Get("Content-MD5") != ""
				if r.Method == http.MethodPut && crc == md5 {
					t.Errorf("%s has not exactly one checksum: %v", r.URL, r.Header)
				}
				if r.Method == http.MethodPut && probed.Load() {
					sums <- map[bool]string{true: "crc", false: "md5"}[crc]
				}
				switch {
				case !crc:
					store.ServeHTTP(w, r)
				case probed.Load() && tc.later != nil:
					tc.later(store, w, r)
				default:
					tc.probed(store, w, r)
				}
			}))
			must(t, b.Probe(t.Context()))
			probed.Store(true)
			must(t, b.Create(t.Context(), "log/1", []byte("abc")))
			must(t, b.Put(t.Context(), "spare", binaryType, nil))
			wantRead(t, b, "log/1", 0, 9, "abc")
			var got []string
			for len(sums) > 0 {
				got = append(got, <-sums)
			}
			if strings.Join(got, " ") != tc.want {
				t.Errorf("the uploads had %v, want %s", got, tc.want)
			}
		})
	}
}
