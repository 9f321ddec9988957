package storetest

import (
	"net"
	"path/filepath"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/s3"

	"lockstep/internal/test/kafkatest"
)

const seaweedFSVersion = "4.18"

// StartSeaweedFS starts an S3 server with one bucket, which stops with the test. It returns the bucket's URL, and the variables with
// which a client logs in. It is for long tests.
func StartSeaweedFS(t testing.TB) (url string, env []string) {
	t.Helper()
	program, dir, password := kafkatest.CondaProgram(t, "seaweedfs="+seaweedFSVersion, "weed"), t.TempDir(), kafkatest.Nonce(24)
	addr := kafkatest.Address(t)
	host, port, _ := net.SplitHostPort(addr)
	argv := []string{"env", "-i", "HOME=" + dir, "AWS_ACCESS_KEY_ID=" + user, "AWS_SECRET_ACCESS_KEY=" + password,
		program, "server", "-dir=" + dir, "-ip=" + host, "-ip.bind=" + host, "-master.telemetry=false", "-master.volumeSizeLimitMB=64", "-volume.max=32",
		"-filer.localSocket=" + filepath.Join(dir, "f"), "-s3", "-s3.localSocket=" + filepath.Join(dir, "s"), "-s3.port=" + port, "-s3.port.iceberg=0"}
	for _, flag := range []string{"master.port", "master.port.grpc", "volume.port", "volume.port.grpc", "filer.port", "filer.port.grpc", "s3.port.grpc"} {
		_, port, _ := net.SplitHostPort(kafkatest.Address(t))
		argv = append(argv, "-"+flag+"="+port)
	}
	client := newClient(addr, password)
	kafkatest.StartServer(t, func() error {
		_, err := client.CreateBucket(t.Context(), &s3.CreateBucketInput{Bucket: new(bucket)})
		return err
	}, argv...)
	return bucketURL(addr, "kafka"), clientEnv(password)
}
