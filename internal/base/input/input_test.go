package input

import (
	"context"
	"encoding/binary"
	"encoding/pem"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"unicode/utf16"
	"unicode/utf8"
)

func inUTF16(order binary.AppendByteOrder, text string) (out []byte) {
	for _, unit := range utf16.Encode([]rune(text)) {
		out = order.AppendUint16(out, unit)
	}
	return out
}

func inUTF32(order binary.AppendByteOrder, text string) (out []byte) {
	for _, r := range text {
		out = order.AppendUint32(out, uint32(r))
	}
	return out
}

func writeFile(t *testing.T, data []byte) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(path, data, 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

//lockstep:race
func TestText_EveryEncodingGivesTheCleanText(t *testing.T) {
	t.Parallel()
	const clean = "orders,zähler \U0001f600 \ufffd\n\nsecond\n"
	for _, end := range []string{"\n", "\r\n", "\r", "\r\r\n"} {
		for _, mark := range []string{"", "\ufeff"} {
			text := mark + strings.ReplaceAll(clean, "\n", end)
			for _, data := range [][]byte{[]byte(text), inUTF16(binary.LittleEndian, text), inUTF16(binary.BigEndian, text),
				inUTF32(binary.LittleEndian, text), inUTF32(binary.BigEndian, text)} {
				if got, err := Text(data); got != clean || err != nil {
					t.Errorf("Text(%q) = %q, %v", data, got, err)
				}
			}
		}
	}
}

//lockstep:race
func TestText_ErrorsNameTheLineAndTheCause(t *testing.T) {
	t.Parallel()
	wide := string(inUTF16(binary.LittleEndian, "\ufeffone\ntwo"))
	for data, want := range map[string]string{
		"ok \ufffd\r\nz\xe4hler": "line 2 is not UTF-8",
		"a\n\nb\x00":             "line 3 has a NUL byte",
		wide[:len(wide)-1]:       "line 2 is not valid UTF-16",
		wide + "\x3d\xd8":        "line 2 is not valid UTF-16",
		"PK\x03\x04\x14":         "save it as CSV",
		"\x1f\x8b\x08":           "gzip",
	} {
		if _, err := Text([]byte(data)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("Text(%q): %v, want %q", data, err, want)
		}
	}
}

func FuzzText(f *testing.F) {
	for _, seed := range []string{"a\r\nb", "\xff\xfea\x00", "\xfe\xff\xd8\x3d\xde\x00", "\x00\x00\xfe\xff\x00\x00\x00a", "\xe4"} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		if text, err := Text(data); err == nil && (!utf8.ValidString(text) || strings.ContainsAny(text, "\r\x00")) {
			t.Errorf("Text(%q) = %q", data, text)
		}
	})
}

// endless is a stream without an end.
type endless struct{}

func (endless) Read(p []byte) (int, error) { return len(p), nil }

//lockstep:race
func TestRead_StopsAtTheLimit(t *testing.T) {
	t.Parallel()
	if data, err := ReadFile(writeFile(t, make([]byte, MaxSecret)), MaxSecret); len(data) != MaxSecret || err != nil {
		t.Errorf("a file at the limit: %d bytes, %v", len(data), err)
	}
	path := writeFile(t, make([]byte, MaxSecret+1))
	if _, err := ReadFile(path, MaxSecret); err == nil || err.Error() != "read "+path+": it is larger than the limit of 64 KiB" {
		t.Errorf("a file over the limit: %v", err)
	}
	if _, err := ReadAll(endless{}, MaxConfig); err == nil || err.Error() != "it is larger than the limit of 4 MiB" {
		t.Errorf("an endless stream: %v", err)
	}
}

//lockstep:race
func TestAwait_ReturnsWhileTheReadBlocks(t *testing.T) {
	t.Parallel()
	r, w := io.Pipe()
	defer w.Close()
	ctx, cancel := context.WithCancel(t.Context())
	_, err := Await(ctx, func() ([]byte, error) {
		cancel()
		return ReadAll(r, MaxConfig)
	})
	if !errors.Is(err, ErrInterrupted) {
		t.Errorf("Await: %v", err)
	}
}

//lockstep:race
func TestReadPEM(t *testing.T) {
	t.Parallel()
	clean := string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: []byte("content")}))
	for name, data := range map[string][]byte{
		"byte order mark": []byte("\ufeff" + clean),
		"UTF-16":          inUTF16(binary.LittleEndian, "\ufeff"+strings.ReplaceAll(clean, "\n", "\r\n")),
		"indented":        []byte("  " + strings.ReplaceAll(clean, "\n", "\n  ")),
		"one line":        []byte(strings.ReplaceAll(clean+clean, "\n", " ")),
		"Latin-1 comment": []byte("# T\xdcV\n" + clean),
	} {
		got, err := ReadPEM(writeFile(t, data))
		if block, _ := pem.Decode(got); err != nil || block == nil || string(block.Bytes) != "content" {
			t.Errorf("%s: %q, %v", name, got, err)
		}
	}
	for data, want := range map[string]string{"\xfe\xed\xfe\xed\x00": "Java keystore", "\x30\x82\x01": "PKCS #12", "text": "holds no PEM block"} {
		if _, err := ReadPEM(writeFile(t, []byte(data))); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %q", data, err, want)
		}
	}
}

func TestMatching_TakesWholeNamesInOrder(t *testing.T) {
	t.Parallel()
	names := []string{"orders", "orders.eu", "audit", "reorders"}
	if got, err := Matching("audit|orders", names); err != nil || !slices.Equal(got, []string{"orders", "audit"}) || names[1] != "orders.eu" {
		t.Errorf("got %q of %q, %v", got, names, err)
	}
	if got, err := Matching("orders)|(audit", names); err == nil {
		t.Errorf("an invalid pattern matches %q", got)
	}
}
