package storetest

import (
	"context"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"lockstep/internal/test/kafkatest"
)

const (
	minioVersion = "2025.01.20.14.49.07"
	user         = "lockstep"
	bucket       = "backups"
)

// MinIO is an S3 server on loopback with one bucket, whose default object lock keeps every version for a day.
type MinIO struct {
	program, dir, addr string
	password           string // keeps the machine's other users out
	client             *s3.Client
	server             *kafkatest.Server
}

// StartMinIO starts a server that stops with the test. It skips the test as kafkatest.Require does. It is for long tests.
func StartMinIO(t testing.TB) *MinIO {
	t.Helper()
	m := &MinIO{program: loadMinIO(t), dir: t.TempDir(), addr: kafkatest.Address(t), password: kafkatest.Nonce(24)}
	m.client = newClient(m.addr, m.password)
	m.Restart(t)
	if _, err := m.client.CreateBucket(t.Context(), &s3.CreateBucketInput{Bucket: new(bucket), ObjectLockEnabledForBucket: new(true)}); err != nil {
		t.Fatal(err)
	}
	lock := &types.ObjectLockConfiguration{ObjectLockEnabled: types.ObjectLockEnabledEnabled,
		Rule: &types.ObjectLockRule{DefaultRetention: &types.DefaultRetention{Mode: types.ObjectLockRetentionModeCompliance, Days: new(int32(1))}}}
	if _, err := m.client.PutObjectLockConfiguration(t.Context(), &s3.PutObjectLockConfigurationInput{Bucket: new(bucket), ObjectLockConfiguration: lock}); err != nil {
		t.Fatal(err)
	}
	return m
}

// URL returns the s3:// URL of a prefix in the bucket.
func (m *MinIO) URL(prefix string) string { return bucketURL(m.addr, prefix) }

// Address returns the server's host and port.
func (m *MinIO) Address() string { return m.addr }

func bucketURL(addr, prefix string) string {
	return "s3://" + bucket + "/" + prefix + "?endpoint=http://" + addr
}

func newClient(addr, password string) *s3.Client {
	return s3.New(s3.Options{BaseEndpoint: new("http://" + addr), Region: "us-east-1", UsePathStyle: true, Retryer: aws.NopRetryer{},
		Credentials: credentials.NewStaticCredentialsProvider(user, password, "")})
}

// Env returns the variables with which a client logs in, and looks for no other credentials.
func (m *MinIO) Env() []string { return clientEnv(m.password) }

func clientEnv(password string) []string {
	return []string{"AWS_ACCESS_KEY_ID=" + user, "AWS_SECRET_ACCESS_KEY=" + password, "AWS_SESSION_TOKEN=", "AWS_PROFILE=",
		"AWS_CONFIG_FILE=" + os.DevNull, "AWS_SHARED_CREDENTIALS_FILE=" + os.DevNull, "AWS_EC2_METADATA_DISABLED=true"}
}

// Password returns the secret access key.
func (m *MinIO) Password() string { return m.password }

// Kill stops the server with SIGKILL.
func (m *MinIO) Kill(t testing.TB) {
	t.Helper()
	m.server.Kill(t)
}

// Restart starts a killed server with its data and address, and waits until it serves requests.
func (m *MinIO) Restart(t testing.TB) {
	t.Helper()
	serves := func() error {
		_, err := m.client.ListBuckets(t.Context(), nil)
		return err
	}
	m.server = kafkatest.StartServer(t, serves, "env", "-i", "HOME="+m.dir, "MINIO_ROOT_USER="+user, "MINIO_ROOT_PASSWORD="+m.password,
		"MINIO_UPDATE=off", "MINIO_BROWSER=off", "MINIO_CALLHOME_ENABLE=off",
		m.program, "server", "--quiet", "--address", m.addr, filepath.Join(m.dir, "data"))
}

// Objects returns the bucket's contents by key. It fails the test if an object was overwritten or deleted, or is not locked.
func (m *MinIO) Objects(t testing.TB) map[string][]byte {
	t.Helper()
	objects := map[string][]byte{}
	for pages := s3.NewListObjectVersionsPaginator(m.client, &s3.ListObjectVersionsInput{Bucket: new(bucket)}); pages.HasMorePages(); {
		page, err := pages.NextPage(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		for _, v := range page.Versions {
			if !aws.ToBool(v.IsLatest) {
				t.Fatalf("%s was overwritten or deleted", *v.Key)
			}
			got, err := m.client.GetObject(t.Context(), &s3.GetObjectInput{Bucket: new(bucket), Key: v.Key})
			if err != nil {
				t.Fatal(err)
			}
			objects[*v.Key], err = io.ReadAll(got.Body)
			_ = got.Body.Close()
			if err != nil || got.ObjectLockMode != types.ObjectLockModeCompliance {
				t.Fatalf("%s: lock %q, %v", *v.Key, got.ObjectLockMode, err)
			}
		}
	}
	return objects
}

// Bytes returns the size of the current objects under a result of URL.
func (m *MinIO) Bytes(ctx context.Context, url string) (sum int64, _ error) {
	prefix, _, _ := strings.Cut(strings.TrimPrefix(url, "s3://"+bucket+"/"), "?")
	for pages := s3.NewListObjectsV2Paginator(m.client, &s3.ListObjectsV2Input{Bucket: new(bucket), Prefix: new(prefix + "/")}); pages.HasMorePages(); {
		page, err := pages.NextPage(ctx)
		if err != nil {
			return 0, err
		}
		for _, o := range page.Contents {
			sum += aws.ToInt64(o.Size)
		}
	}
	return sum, nil
}

// Delete hides an object behind a delete marker, which object lock allows.
func (m *MinIO) Delete(t testing.TB, key string) {
	t.Helper()
	if _, err := m.client.DeleteObject(t.Context(), &s3.DeleteObjectInput{Bucket: new(bucket), Key: &key}); err != nil {
		t.Fatal(err)
	}
}

// loadMinIO returns the server's program from PATH, or from the cache, where its first use installs it.
func loadMinIO(t testing.TB) string {
	t.Helper()
	if program, err := exec.LookPath("minio"); err == nil {
		return program
	}
	return kafkatest.CondaProgram(t, "minio-server="+minioVersion, "minio")
}
