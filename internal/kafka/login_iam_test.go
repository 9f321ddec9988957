package kafka

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"lockstep/config"
	"lockstep/internal/test/kafkatest"
	"lockstep/internal/test/simnet"
)

// withoutAWS leaves the AWS SDK nothing but a directory of the test and an STS on loopback. Tests that call it are not parallel.
func withoutAWS(t *testing.T, sts http.HandlerFunc) (dir string) {
	t.Helper()
	for _, entry := range os.Environ() {
		if name, _, _ := strings.Cut(entry, "="); strings.HasPrefix(name, "AWS_") {
			t.Setenv(name, "")
		}
	}
	server := kafkatest.ServeHTTP(t, sts)
	dir = t.TempDir()
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	t.Setenv("AWS_ENDPOINT_URL", server.URL)
	t.Setenv("AWS_ENDPOINT_URL_STS", server.URL) // the credential chain ignores the general variable
	t.Setenv("AWS_CONFIG_FILE", filepath.Join(dir, "config"))
	t.Setenv("AWS_SHARED_CREDENTIALS_FILE", filepath.Join(dir, "credentials"))
	return dir
}

// awsKey is what an imitation of MSK knows of the one identity that it lets in.
type awsKey struct{ id, secret, session string }

// verifyIAM checks a login by the description of Signature Version 4, without the SDK.
func verifyIAM(message []byte, key awsKey, region string) error {
	var p map[string]string
	if err := json.Unmarshal(message, &p); err != nil {
		return err
	}
	at, err := time.Parse("20060102T150405Z", p["x-amz-date"])
	if err != nil || time.Since(at).Abs() > 5*time.Minute || p["version"] != "2020_10_22" || p["host"] != "127.0.0.1" || p["user-agent"] == "" {
		return errors.New("malformed login")
	}
	scope := []string{at.Format("20060102"), region, "kafka-cluster", "aws4_request"}
	var query []string
	for _, field := range [][2]string{ // in the order of the canonical request
		{"Action", "kafka-cluster:Connect"}, {"X-Amz-Algorithm", "AWS4-HMAC-SHA256"}, {"X-Amz-Credential", key.id + "/" + strings.Join(scope, "/")},
		{"X-Amz-Date", p["x-amz-date"]}, {"X-Amz-Expires", "900"}, {"X-Amz-Security-Token", key.session}, {"X-Amz-SignedHeaders", "host"},
	} {
		if p[strings.ToLower(field[0])] != field[1] {
			return fmt.Errorf("access denied: wrong %s", field[0])
		}
		if field[1] != "" {
			query = append(query, field[0]+"="+url.QueryEscape(field[1]))
		}
	}
	request := fmt.Sprintf("GET\n/\n%s\nhost:%s\n\nhost\n%x", strings.Join(query, "&"), p["host"], sha256.Sum256(nil))
	signed := fmt.Sprintf("AWS4-HMAC-SHA256\n%s\n%s\n%x", p["x-amz-date"], strings.Join(scope, "/"), sha256.Sum256([]byte(request)))
	sum := []byte("AWS4" + key.secret)
	for _, part := range append(scope, signed) {
		mac := hmac.New(sha256.New, sum)
		mac.Write([]byte(part))
		sum = mac.Sum(nil)
	}
	if fmt.Sprintf("%x", sum) != p["x-amz-signature"] {
		return errors.New("access denied: wrong signature")
	}
	return nil
}

func mskBroker(t *testing.T, key *atomic.Pointer[awsKey], region string) []string {
	t.Helper()
	return saslBroker(t, "AWS_MSK_IAM", func(message []byte) ([]byte, error) {
		return []byte(`{"version":"2020_10_22","request-id":"1"}`), verifyIAM(message, *key.Load(), region)
	})
}

//lockstep:race
func TestIAM_SignsWithTheCredentialChain(t *testing.T) {
	dir := withoutAWS(t, func(http.ResponseWriter, *http.Request) { t.Error("STS was called") })
	var key atomic.Pointer[awsKey]
	key.Store(&awsKey{"AKIDFIRST", "first/hunter2", ""})
	cfg := config.Cluster{Name: "msk", Brokers: mskBroker(t, &key, "eu-west-1"), SASL: &config.SASL{Mechanism: "aws-msk-iam", Region: "eu-west-1"}}
	failsSaying(t, cfg, "with AWS_MSK_IAM", "find AWS credentials")

	store := func(k awsKey) {
		write(t, dir, "credentials", fmt.Appendf(nil, "[default]\naws_access_key_id=%s\naws_secret_access_key=%s\naws_session_token=%s\n", k.id, k.secret, k.session))
	}
	store(awsKey{"AKIDFIRST", "wrong/hunter2", ""})
	failsSaying(t, cfg, "access key that ends in IRST with AWS_MSK_IAM", "wrong signature", "kafka-cluster:Connect")
	store(*key.Load())
	t.Setenv("AWS_REGION", "us-east-1")
	c := dialConfig(t, cfg, Options{})
	if err := logIn(t, c); err != nil {
		t.Fatalf("the configured region: %v", err)
	}

	key.Store(&awsKey{"AKIDSECOND", "second/hunter2", "session+hunter2/=="})
	store(*key.Load())
	kafkatest.Eventually(t, time.Minute, func() (bool, string) { err := logIn(t, c); return err == nil, fmt.Sprint("rotated keys: ", err) })

	cfg.SASL = &config.SASL{Mechanism: "aws-msk-iam"}
	t.Setenv("AWS_REGION", "eu-west-1")
	if err := ping(t, cfg, Options{}); err != nil {
		t.Errorf("the SDK's region: %v", err)
	}
	t.Setenv("AWS_REGION", "")
	failsSaying(t, cfg, "has no AWS region", "clusters.msk.sasl.region")

	named := cfg
	named.Brokers = []string{"b-1.shop.kafka.eu-west-1.amazonaws.com:9098"}
	onlyLoopback := func(ctx context.Context, network, _ string) (net.Conn, error) {
		return simnet.Dial(ctx, network, cfg.Brokers[0])
	}
	cl, err := dialConfig(t, named, Options{Dialer: onlyLoopback}).NewClient("test", kgo.SeedBrokers(cfg.Brokers...))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	if err := cl.Ping(testContext(t)); err != nil {
		t.Errorf("the region of the bootstrap servers: %v", err)
	}

	write(t, dir, "config", []byte("[profile broken]\ncredential_process = echo SecretAccessKey hunter2\n"))
	cfg.SASL = &config.SASL{Mechanism: "aws-msk-iam", Profile: "broken"}
	failsSaying(t, cfg, `AWS profile "broken"`, "credential_process")
}

//lockstep:race
func TestIAM_AssumesARoleOnceForAllConnections(t *testing.T) {
	const role = "arn:aws:iam::123456789012:role/dr"
	var key atomic.Pointer[awsKey]
	var assumed atomic.Int64
	key.Store(&awsKey{"ASIAROLE", "role/hunter2", "session+hunter2/=="})
	withoutAWS(t, func(w http.ResponseWriter, r *http.Request) {
		if r.FormValue("Action") != "AssumeRole" || r.FormValue("RoleArn") != role || r.FormValue("ExternalId") != "shop" || r.FormValue("RoleSessionName") != "lockstep" ||
			!regexp.MustCompile(`Credential=AKIDBASE/\d+/eu-north-1/sts/`).MatchString(r.Header.Get("Authorization")) {
			w.WriteHeader(http.StatusForbidden)
			fmt.Fprintln(w, `<ErrorResponse><Error><Code>AccessDenied</Code><Message>not authorized</Message></Error></ErrorResponse>`)
			return
		}
		assumed.Add(1)
		grantRole(w, r, *key.Load())
	})
	t.Setenv("AWS_ACCESS_KEY_ID", "AKIDBASE")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "base/hunter2")
	login := config.SASL{Mechanism: "aws-msk-iam", Region: "eu-west-1", RoleARN: role, ExternalID: "shop", STSRegion: "eu-north-1"}
	cfg := config.Cluster{Name: "msk", Brokers: mskBroker(t, &key, "eu-west-1"), SASL: &login}
	c := dialConfig(t, cfg, Options{})
	for range 5 {
		if err := logIn(t, c); err != nil {
			t.Fatal(err)
		}
	}
	if assumed.Load() != 1 {
		t.Errorf("the role was assumed %d times", assumed.Load())
	}
	login.ExternalID = "other"
	failsSaying(t, cfg, "role "+role+" with AWS_MSK_IAM", "AccessDenied", "clusters.msk.sasl.role_arn, external_id")
}

// MSK rejects a second login on a connection if the principal, which contains the session name, has changed.
//
//lockstep:race
func TestIAM_SessionNameOfTheCredentialChainIsStable(t *testing.T) {
	const (
		role    = "arn:aws:iam::123456789012:role/dr"
		profile = "[profile base]\naws_access_key_id=AKIDBASE\naws_secret_access_key=hunter2\n[default]\nsource_profile=base\nrole_arn=" + role + "\n"
	)
	var key atomic.Pointer[awsKey]
	key.Store(&awsKey{"ASIAROLE", "role/hunter2", "session"})
	brokers := mskBroker(t, &key, "eu-west-1")
	for name, c := range map[string]struct{ profile, variable, configured, want string }{
		"web identity":                     {want: "lockstep"},
		"web identity, named by variable":  {variable: "pod", want: "pod"},
		"web identity, named by Lockstep":  {variable: "pod", configured: "dr", want: "dr"},
		"profile's role":                   {profile: profile, want: "lockstep"},
		"profile's role, named by profile": {profile: profile + "role_session_name=ops\n", want: "ops"},
	} {
		t.Run(name, func(t *testing.T) {
			dir := withoutAWS(t, func(w http.ResponseWriter, r *http.Request) {
				if got := r.FormValue("RoleSessionName"); got != c.want {
					t.Errorf("session name %q, want %q", got, c.want)
				}
				grantRole(w, r, *key.Load())
			})
			if write(t, dir, "config", []byte(c.profile)); c.profile == "" {
				t.Setenv("AWS_WEB_IDENTITY_TOKEN_FILE", write(t, dir, "token", []byte("hunter2")))
				t.Setenv("AWS_ROLE_ARN", role)
				t.Setenv("AWS_ROLE_SESSION_NAME", c.variable)
			}
			login := &config.SASL{Mechanism: "aws-msk-iam", Region: "eu-west-1", RoleSessionName: c.configured}
			if err := ping(t, config.Cluster{Name: "msk", Brokers: brokers, SASL: login}, Options{}); err != nil {
				t.Error(err)
			}
		})
	}
}

// grantRole responds as STS does to AssumeRole and AssumeRoleWithWebIdentity.
func grantRole(w http.ResponseWriter, r *http.Request, k awsKey) {
	fmt.Fprintf(w, `<%[1]sResponse><%[1]sResult><Credentials><AccessKeyId>%s</AccessKeyId><SecretAccessKey>%s</SecretAccessKey>
<SessionToken>%s</SessionToken><Expiration>%s</Expiration></Credentials></%[1]sResult></%[1]sResponse>`,
		r.FormValue("Action"), k.id, k.secret, k.session, time.Now().Add(time.Hour).UTC().Format(time.RFC3339))
}
