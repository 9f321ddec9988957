package kerberos

import (
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"
)

func parsed(t *testing.T, text string) *conf {
	t.Helper()
	c, err := readConf(tempFile(t, text))
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// The layout is that of a RHEL host that has joined a domain, with the nested sections of Debian's file.
//
//lockstep:race
func TestConf_AsDistributionsWriteIt(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	write(t, dir+"/crypto-policies", "[libdefaults]\npermitted_enctypes = aes256-cts-hmac-sha384-192 camellia256-cts-cmac aes256-cts-hmac-sha1-96\n")
	write(t, dir+"/site.conf", "\ufeff[libdefaults]\r\n default_realm = SHOP.TEST # Z\xfcrich\r\n[realms]\r\nSHOP.TEST =\r\n{\r\nkdc = one\r\n}*\r\n")
	write(t, dir+"/a.conf.rpmsave", "[libdefaults]\ndefault_realm = OLD.TEST\n")
	if err := os.Symlink(dir+"/none", dir+"/dangling"); err != nil {
		t.Fatal(err)
	}
	c := parsed(t, "includedir "+dir+"/\nincludedir "+dir+`/absent/
[logging]
    default = FILE:/var/log/krb5libs.log
[libdefaults]
    default_realm = LATER.TEST
    dns_canonicalize_hostname = fallback
    qualify_shortname = ""
    default_ccache_name = KEYRING:persistent:%{uid}
    default_tgs_enctypes = DEFAULT, -aes128-cts
	v4_name_convert = {
		host = {
			rcmd = host
		}
	}
[realms]
; OTHER.TEST = {
 SHOP.TEST = {
  auth_to_local = RULE:[2:$1](^a{2}$)s/a/b/
  kdc = "two:88"
 }
[domain_realm]
 .Shop.test = SHOP.TEST
 dr.shop.test = DR.TEST
`)
	got := append(c.list("realms", "SHOP.TEST", "kdc"), c.option("default_realm"), c.realmOf("a.b.shop.test"), c.realmOf("a.dr.shop.test"), c.realmOf("shop.test"))
	if want := []string{"one", "two:88", "SHOP.TEST", "SHOP.TEST", "DR.TEST", ""}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	for option, want := range map[string][]int32{"default_tkt_enctypes": {18, 20}, "default_tgs_enctypes": {18, 20, 19}} {
		if got := c.encryptionTypes(option); !slices.Equal(got, want) {
			t.Errorf("%s: %v, want %v", option, got, want)
		}
	}
}

//lockstep:race
func TestConf_ErrorsNameTheLine(t *testing.T) {
	t.Parallel()
	for text, says := range map[string]string{
		"[realms]\nhunter2":          "file:2: want name = value",
		"[realms]\n}":                "file:2: this } closes nothing",
		"[realms]\nA = {\n[capaths]": "file:3: a } is missing",
		"[realms]\nA = { kdc = a }":  "file:2: what follows {",
		"include none":               "file:1: read ",
		"include file":               "loop",
	} {
		_, err := readConf(tempFile(t, text))
		if wantError(t, err, PartConf, says); err != nil && strings.Contains(err.Error(), "hunter2") {
			t.Errorf("the line shows in: %v", err)
		}
	}
}

//lockstep:race
func TestConf_FromTheEnvironment(t *testing.T) {
	absent := filepath.Join(t.TempDir(), "absent")
	t.Setenv("KRB5_CONFIG", absent+":"+tempFile(t, "[libdefaults]\na = 1")+":"+tempFile(t, "[libdefaults]\na = 2\nb = 3"))
	if c, err := readConf(""); err != nil || c.option("a")+c.option("b") != "13" {
		t.Errorf("%v, %v", c, err)
	}
	t.Setenv("KRB5_CONFIG", absent)
	_, err := readConf("")
	wantError(t, err, PartConf, "no Kerberos configuration at "+absent)
}

// No text panics, an error names its line, and Windows' line endings change nothing.
func FuzzConf(f *testing.F) {
	for _, text := range []string{
		"[libdefaults]\nclockskew = 3m\npermitted_enctypes = -aes, +\n[realms]\nA =\n{\nkdc = \"a\" # b\n}*\n[domain_realm]\n.Shop.test = A",
		"[]\n{\n=\n}\n}", "\ufeff[a\n[b]*\nc = {d", "includedir /etc", "[realms]\n; \xfc",
	} {
		f.Add(text)
	}
	file := filepath.Join(f.TempDir(), "krb5.conf")
	place := regexp.MustCompile("^(read " + regexp.QuoteMeta(file) + "|" + regexp.QuoteMeta(file) + `:\d+): `)
	f.Fuzz(func(t *testing.T, text string) {
		unix, windows := &conf{values: map[string][]string{}}, &conf{values: map[string][]string{}}
		if err := unix.readFile(write(t, file, text), maxIncludeDepth); err != nil { // at this depth no other file is read
			if !place.MatchString(err.Error()) {
				t.Fatalf("the error names no place: %v", err)
			}
			return
		}
		if skew, types := unix.clockSkew(), unix.encryptionTypes("default_tkt_enctypes"); skew <= 0 || len(types) > len(aesTypes) {
			t.Fatalf("clock skew %s, encryption types %v", skew, types)
		}
		if !utf8.ValidString(text) || strings.ContainsAny(text, "\r\x00") {
			return
		}
		err := windows.readFile(write(t, file, strings.ReplaceAll(text, "\n", "\r\n")), maxIncludeDepth)
		if err != nil || !maps.EqualFunc(unix.values, windows.values, slices.Equal) {
			t.Fatalf("with CRLF: %q, %v; want %q", windows.values, err, unix.values)
		}
	})
}
