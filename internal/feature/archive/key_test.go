package archive

import (
	"fmt"
	"strings"
	"testing"
)

//lockstep:race
func TestParseKey_SaysWhatIsWrongWithALine(t *testing.T) {
	t.Parallel()
	file, public, err := GenerateKey()
	if err != nil {
		t.Fatal(err)
	}
	key := strings.Split(file, "\n")[1]
	for name, c := range map[string]struct{ text, want string }{
		"in quotes":           {`"` + key + `"`, "line 1 contains a key: remove the quotes around it"},
		"after a name":        {"# vault\nVAULT_KEY=" + key, "line 2 contains a key: remove the text before it"},
		"in JSON":             {`{"key": "` + key + `"}`, "line 1 contains a key: remove the text before and after it"},
		"before a comment":    {key + " # vault", "line 1 contains a key: remove the text after it"},
		"on a comment's line": {strings.Replace(file, "\n", " ", 1), "line 1 contains a key, but is a comment: put the key on a line of its own"},
		"two on a line":       {key + " " + key, "line 1 contains 2 keys: put each on a line of its own"},
		"in lower case":       {strings.ToLower(key), "line 1 contains a key: write it in capital letters"},
		"in colour":           {"\x1b[32m" + key + "\x1b[0m", "line 1 has a terminal's colour codes"},
		"wrapped":             {key[:60] + "\n" + key[60:], "line 1 has the start of a key, but the rest is cut off or mistyped"},
		"a public key":        {public, "line 1 is a public key"},
		"only its comment":    {"# public key: " + public, "holds no private key"},
	} {
		_, err := ParseKey([]byte(c.text))
		if got := fmt.Sprint(err); !strings.Contains(got, c.want) || strings.Contains(strings.ToUpper(got), key[20:40]) || strings.Contains(got, "keygen writes one") {
			t.Errorf("%s: %s; want %s", name, got, c.want)
		}
	}
	if k, err := ParseKey([]byte(file + "# retired: " + key)); err != nil || len(k.identities) != 1 {
		t.Errorf("with a key in a comment: %d keys, %v", len(k.identities), err)
	}
}
