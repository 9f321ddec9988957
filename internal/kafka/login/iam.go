package login

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	awsconfig "github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/credentials/processcreds"
	"github.com/aws/aws-sdk-go-v2/credentials/stscreds"
	"github.com/aws/aws-sdk-go-v2/service/sts"
	"github.com/aws/smithy-go/logging"
	"github.com/twmb/franz-go/pkg/sasl"

	"lockstep/config"
)

const (
	// rereadKeys is how often credentials without an expiry are read again: they are rotated in their file.
	rereadKeys = time.Minute
	// defaultSession replaces the SDK's session names, which differ at each renewal. The name is part of the principal, which must
	// not change when a connection logs in again.
	defaultSession = "lockstep"
	// emptyBody is the SHA-256 of no bytes.
	emptyBody = "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"
)

// mskRegion finds the region in names such as b-1.shop.abc123.c2.kafka.eu-west-1.amazonaws.com.
var mskRegion = regexp.MustCompile(`\.([a-z]+(?:-[a-z]+)+-[0-9]+)\.(?:vpce\.)?(?:amazonaws\.[a-z.]+|api\.aws\.?)(?::[0-9]+)?$`)

func regionOf(addresses ...string) string {
	for _, address := range addresses {
		if m := mskRegion.FindStringSubmatch(strings.ToLower(address)); m != nil {
			return m[1]
		}
	}
	return ""
}

// identity is what signs a login.
type identity struct {
	aws.Credentials
	defaultRegion string // of the SDK's configuration
}

// iam is AWS_MSK_IAM. The client library has this mechanism too, but takes no region other than the host name's or the process's.
type iam struct {
	cfg         config.SASL
	region      string // "" if neither the configuration nor the bootstrap servers have one
	credentials *renewer[identity]
}

func newIAM(cfg config.SASL, brokers []string, log *slog.Logger) *iam {
	m := &iam{cfg: cfg, region: cmp.Or(cfg.Region, regionOf(brokers...))}
	m.credentials = &renewer[identity]{fetch: m.fetch, log: log}
	return m
}

// fetch loads the SDK's configuration again, since the SDK reads its files only once.
func (m *iam) fetch(ctx context.Context) (none lease[identity], err error) {
	sdk, err := awsconfig.LoadDefaultConfig(ctx, awsconfig.WithSharedConfigProfile(m.cfg.Profile),
		awsconfig.WithRegion(cmp.Or(m.cfg.STSRegion, m.region)), awsconfig.WithLogger(logging.Nop{}),
		awsconfig.WithWebIdentityRoleCredentialOptions(func(o *stscreds.WebIdentityRoleOptions) { o.RoleSessionName = m.chainSession(o.RoleSessionName) }),
		awsconfig.WithAssumeRoleCredentialOptions(func(o *stscreds.AssumeRoleOptions) { o.RoleSessionName = m.chainSession(o.RoleSessionName) }))
	if err != nil {
		return none, &Error{Cause: "load the AWS configuration: " + err.Error(), Keys: "profile"}
	}
	keys, err := sdk.Credentials.Retrieve(ctx)
	if _, ok := errors.AsType[*processcreds.ProviderError](err); ok { // its message has the program's output
		err = errors.New("the profile's credential_process failed, or printed no valid credentials")
	}
	if err != nil {
		return none, &Error{Cause: "find AWS credentials: " + err.Error(), Keys: "profile, or the AWS credentials of this process"}
	}
	if m.cfg.RoleARN != "" {
		if keys, err = m.assumeRole(ctx, sdk); err != nil {
			return none, &Error{Cause: "assume the role: " + err.Error(), Keys: "role_arn, external_id and region, and the role's trust policy"}
		}
	}
	id := identity{keys, sdk.Region}
	if !keys.CanExpire {
		return lease[identity]{value: id, renewAt: time.Now().Add(rereadKeys)}, nil
	}
	return expiring(id, keys.Expires), nil
}

// chainSession returns the session name for a role of the SDK's credential chain. named comes from the profile or the environment.
func (m *iam) chainSession(named string) string {
	if m.cfg.RoleARN != "" { // role_session_name belongs to that role
		return cmp.Or(named, defaultSession)
	}
	return cmp.Or(m.cfg.RoleSessionName, named, defaultSession)
}

func (m *iam) assumeRole(ctx context.Context, sdk aws.Config) (aws.Credentials, error) {
	return stscreds.NewAssumeRoleProvider(sts.NewFromConfig(sdk), m.cfg.RoleARN, func(o *stscreds.AssumeRoleOptions) {
		o.RoleSessionName, o.Duration = cmp.Or(m.cfg.RoleSessionName, defaultSession), time.Hour
		if m.cfg.ExternalID != "" {
			o.ExternalID = &m.cfg.ExternalID
		}
	}).Retrieve(ctx)
}

func (m *iam) Mechanism() sasl.Mechanism { return iamMechanism{m} }

// iamMechanism hides Close, which the client library would call when one of the cluster's clients is closed.
type iamMechanism struct{ login *iam }

func (iamMechanism) Name() string { return "AWS_MSK_IAM" }

func (m iamMechanism) Authenticate(ctx context.Context, address string) (sasl.Session, []byte, error) {
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		return nil, nil, err
	}
	id, err := m.login.credentials.get(ctx)
	if err != nil {
		return nil, nil, err
	}
	region := cmp.Or(m.login.region, regionOf(host), id.defaultRegion)
	if region == "" {
		return nil, nil, &Error{Cause: "the broker's name " + host + " has no AWS region in it", Keys: "region"}
	}
	payload, err := signConnect(ctx, id.Credentials, host, region)
	return m, payload, err
}

// Challenge takes the broker's only response. A rejection comes as an error code.
func (iamMechanism) Challenge(response []byte) (done bool, next []byte, err error) {
	if len(response) == 0 {
		return false, nil, errors.New("the broker's response to AWS_MSK_IAM is empty")
	}
	return true, nil, nil
}

// signConnect returns the query of a presigned kafka-cluster:Connect request as the JSON that MSK expects.
func signConnect(ctx context.Context, keys aws.Credentials, host, region string) ([]byte, error) {
	query := url.Values{"Action": {"kafka-cluster:Connect"}, "X-Amz-Expires": {"900"}}
	request := &http.Request{Method: http.MethodGet, Header: http.Header{}, URL: &url.URL{Scheme: "https", Host: host, Path: "/", RawQuery: query.Encode()}}
	signed, _, err := v4.NewSigner().PresignHTTP(ctx, keys, request, emptyBody, "kafka-cluster", region, time.Now())
	if err == nil {
		_, signed, _ = strings.Cut(signed, "?")
		query, err = url.ParseQuery(signed)
	}
	if err != nil {
		return nil, fmt.Errorf("sign the login: %w", err)
	}
	payload := map[string]string{"version": "2020_10_22", "host": host, "user-agent": "lockstep"}
	for name := range query {
		payload[strings.ToLower(name)] = query.Get(name)
	}
	return json.Marshal(payload)
}

func (m *iam) Who() string {
	switch key := m.credentials.last().AccessKeyID; {
	case m.cfg.RoleARN != "":
		return "role " + m.cfg.RoleARN
	case m.cfg.Profile != "":
		return fmt.Sprintf("AWS profile %q", m.cfg.Profile)
	case key != "":
		return "the AWS access key that ends in " + key[max(0, len(key)-4):]
	}
	return "this process's AWS identity"
}

func (m *iam) Principal() (string, error) {
	return "", errors.New("with aws-msk-iam, access comes from the IAM policy of " + m.Who() + " and not from ACLs")
}

func (m *iam) Remedy(key string) string {
	return "check that its IAM policy allows kafka-cluster:Connect on the cluster, and check " + key + ".region and this machine's clock"
}

func (m *iam) Rejected() { m.credentials.rejected() }

func (m *iam) Close() { m.credentials.close() }
