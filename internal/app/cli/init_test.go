package cli

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"lockstep/config"
	"lockstep/internal/app/cli/clitest"
	"lockstep/internal/app/ui"
	"lockstep/internal/base/input"
	"lockstep/internal/test/kafkatest"
)

func TestInit_PromptsAndOverwritesNothing(t *testing.T) {
	t.Parallel()
	src, dst := kafkatest.FakePair(t)
	file, topics := filepath.Join(t.TempDir(), "new.yaml"), `a\.b"#: $DATA_DIR`
	properties := clitest.TempFile(t, `a "b" #c.properties`, "bootstrap.servers="+dst.Brokers()[0])
	answers := "\n\n PLAINTEXT://" + src.Brokers()[0] + ",\r\n\n\n" + properties + "\n" // the source is skipped at first
	out, errs, code := lockstep(t).Typing(answers).Run("init", "-c", file, "--topics", topics)
	if code != ui.ExitOK || !strings.HasSuffix(out, "lockstep run -c "+file+"\n") {
		t.Fatalf("exit code %d: %s%s", code, out, errs)
	}
	if _, errs, code = lockstep(t).Run("init", "-c", file, "--source", "a:1", "--target", "b:1", "--no-check"); code != ui.ExitRefused {
		t.Errorf("again: exit code %d: %s", code, errs)
	}
	cfg, err := config.Load(config.Source{File: file})
	if err != nil {
		t.Fatal(err)
	}
	got := []string{cfg.Clusters["primary"].Brokers[0], cfg.Clusters["backup"].Brokers[0], cfg.Links[1].ReverseOf, cfg.Links[1].Topics.Include[0]}
	if want := []string{src.Brokers()[0], dst.Brokers()[0], "dr", topics}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestInit_OffersToPreserveOffsets(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		flags           []string
		uncomment, want bool
	}{
		"default":     {},
		"uncommented": {uncomment: true, want: true},
		"map":         {flags: []string{"--offsets", "map"}},
		"preserve":    {flags: []string{"--offsets", "preserve"}, want: true},
	} {
		file := filepath.Join(t.TempDir(), "new.yaml")
		_, errs, _ := lockstep(t).Run(append([]string{"init", "-c", file, "--no-check", "--source", kafkatest.Address(t), "--target", kafkatest.Address(t)}, c.flags...)...)
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatalf("%s: %v: %s", name, err, errs)
		}
		if c.uncomment {
			text = []byte(strings.ReplaceAll(string(text), "# offsets:", "offsets:"))
		}
		cfg, err := config.Load(config.Source{File: file, Text: text})
		if err != nil || cfg.Links[0].PreservesOffsets() != c.want || cfg.Links[1].PreservesOffsets() != c.want {
			t.Errorf("%s: want both links to preserve offsets: %t; error: %v\n%s", name, c.want, err, text)
		}
	}
}

func TestInit_WritesNoSecret(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "new.yaml")
	login := clitest.TempFile(t, "client.properties", "security.protocol=SASL_SSL\nsasl.mechanism=PLAIN\nsasl.username=u\nsasl.password=hunter2")
	out, errs, _ := lockstep(t).Run("init", "-c", file, "--no-check", "--source", kafkatest.Address(t), "--source-properties", login, "--target", kafkatest.Address(t))
	if text, err := os.ReadFile(file); err != nil || strings.Contains(string(text)+out+errs, "hunter2") {
		t.Errorf("%v\n%s%s%s", err, text, out, errs)
	}
}

func TestInit_WritesNothingAfterAnError(t *testing.T) {
	t.Parallel()
	one := kafkatest.NewFake(t).Brokers()[0]
	for want, args := range map[string][]string{
		"no answer":               nil,
		"are one cluster: both":   {"--target", one},
		"are one and the same":    {"--target", strings.Replace(one, "127.0.0.1", "localhost", 1)},
		"connection refused":      {"--target", kafkatest.Address(t)},
		"lockstep: --target: ":    {"--target", "user:hunter2@" + one},
		"--target-properties: \"": {"--target-properties", "missing"},
		"--target: has an address that starts with SSL://": {"--target", "SSL://" + kafkatest.Address(t)},
		"--offsets: ": {"--target", kafkatest.Address(t), "--offsets", "same"},
		"--topics: ":  {"--target", kafkatest.Address(t), "--topics", "*"},
	} {
		file := filepath.Join(t.TempDir(), "new.yaml")
		_, errs, code := lockstep(t).Typing("").Run(append([]string{"init", "-c", file, "--source", one}, args...)...)
		if code == ui.ExitOK || input.Exists(file) || strings.Count(errs, want) != 1 || strings.Contains(errs, "hunter2") {
			t.Errorf("%v: exit code %d, want %q once in: %s", args, code, want, errs)
		}
	}
}

func TestInit_NamesPrefixedKeys(t *testing.T) {
	t.Parallel()
	properties := clitest.TempFile(t, "client.properties", "bootstrap.servers=a:1\nconsumer.security.protocol=SASL_SSL\nconsumer.sasl.password=hunter2")
	_, errs, code := lockstep(t).Run("init", "-c", filepath.Join(t.TempDir(), "new.yaml"), "--no-check", "--source-properties", properties, "--target", "b:1")
	if code != ui.ExitOK || !strings.Contains(errs, "consumer.security.protocol, consumer.sasl.password") || strings.Contains(errs, "hunter2") {
		t.Errorf("exit code %d: %s", code, errs)
	}
}
