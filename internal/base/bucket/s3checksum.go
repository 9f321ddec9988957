package bucket

import (
	"context"
	"crypto/md5"
	"crypto/rand"
	"encoding/base64"
	"encoding/binary"
	"hash/crc32"
	"net/http"
	"slices"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
)

// checksum sets the header with which the store checks an upload. Object lock requires one, and the request's signature covers it.
type checksum func(*s3.PutObjectInput)

// md5Of works with every provider, but costs about as much as all the rest of an upload.
func md5Of(data []byte) checksum {
	sum := md5.Sum(data)
	return func(in *s3.PutObjectInput) { in.ContentMD5 = new(base64.StdEncoding.EncodeToString(sum[:])) }
}

// crc32cOf is almost free, but some providers ignore or reject it.
func crc32cOf(data []byte) checksum {
	sum := binary.BigEndian.AppendUint32(nil, crc32.Checksum(data, crc32.MakeTable(crc32.Castagnoli)))
	return func(in *s3.PutObjectInput) {
		in.ChecksumAlgorithm = types.ChecksumAlgorithmCrc32c
		in.ChecksumCRC32C = new(base64.StdEncoding.EncodeToString(sum))
	}
}

const checksumProbeTime = 5 * time.Second

// probeCRC32C switches to CRC32C if the store rejects an upload with a wrong one, and takes the same upload with the right one.
// After any other outcome, uploads keep their MD5.
func (s *s3Store) probeCRC32C(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, checksumProbeTime)
	defer cancel()
	u := upload{key: probeFolder + rand.Text(), contentType: binaryType, data: []byte{0}, ifAbsent: true}
	rejectsWrong := statusOf(s.put(ctx, u, crc32cOf([]byte{1}), func() {})) == http.StatusBadRequest
	s.checksCRC32C.Store(rejectsWrong && s.put(ctx, u, crc32cOf(u.data), func() {}) == nil)
}

// putChecked returns to MD5 for good if the store rejects an upload that it then takes with MD5, as after a change of its software.
func (s *s3Store) putChecked(ctx context.Context, u upload, progress func()) error {
	if !s.checksCRC32C.Load() {
		return s.put(ctx, u, md5Of(u.data), progress)
	}
	err := s.put(ctx, u, crc32cOf(u.data), progress)
	if !slices.Contains([]int{http.StatusBadRequest, http.StatusForbidden, http.StatusNotImplemented}, statusOf(err)) {
		return err
	}
	err = s.put(ctx, u, md5Of(u.data), progress)
	if err == nil {
		s.checksCRC32C.Store(false)
	}
	return err
}
