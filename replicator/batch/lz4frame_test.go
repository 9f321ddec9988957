package batch

import (
	"bytes"
	"io"
	"testing"

	"github.com/pierrec/lz4/v4"
)

func lz4Samples() map[string][]byte {
	return map[string][]byte{
		"empty": {}, "one byte": {1}, "one block": text(lz4Block), "several blocks": text(3*lz4Block + 5),
		"zeros": make([]byte, 300_000), "noise between text": join(text(lz4Block), noise(lz4Block, 1), text(100)),
	}
}

func TestLZ4Framer_TheLibraryReadsItsFrames(t *testing.T) {
	t.Parallel()
	for name, want := range lz4Samples() {
		frame, _ := newLZ4Framer().Compress(new(bytes.Buffer), want)
		if got, err := io.ReadAll(lz4.NewReader(bytes.NewReader(frame))); err != nil || !bytes.Equal(got, want) {
			t.Errorf("%s: the library reads %d of %d bytes, %v", name, len(got), len(want), err)
		}
		if got, ok := decompressLZ4(nil, frame, len(want)); !ok || !bytes.Equal(got, want) {
			t.Errorf("%s: read %d of %d bytes, %v", name, len(got), len(want), ok)
		}
		if _, ok := decompressLZ4(nil, frame, len(want)-1); ok {
			t.Errorf("%s: read beyond the limit", name)
		}
	}
}

func libraryFrame(t testing.TB, data []byte, opts ...lz4.Option) []byte {
	t.Helper()
	var out bytes.Buffer
	w := lz4.NewWriter(&out)
	if err := w.Apply(opts...); err != nil {
		t.Fatal(err)
	}
	if _, err := w.Write(data); err != nil {
		t.Fatal(err)
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return out.Bytes()
}

func TestInflateLZ4_ReadsTheLibrarysFramesOrLeavesThemToIt(t *testing.T) {
	t.Parallel()
	want := lz4Samples()["noise between text"]
	plain := libraryFrame(t, want)
	if got, ok := decompressLZ4([]byte("stale"), plain, 1<<20); !ok || !bytes.Equal(got, want) {
		t.Errorf("read %d of %d bytes, %v", len(got), len(want), ok)
	}
	for name, frame := range map[string][]byte{
		"block checksums": libraryFrame(t, want, lz4.BlockChecksumOption(true)),
		"content size":    libraryFrame(t, want, lz4.SizeOption(uint64(len(want)))),
		"two frames":      join(plain, plain),
		"cut":             plain[:len(plain)-1],
	} {
		if _, ok := decompressLZ4(nil, frame, 1<<20); ok {
			t.Errorf("%s: read here", name)
		}
	}
}

// What is read here is what the library reads. It alone also checks the content checksum, so its error does not count.
func FuzzInflateLZ4(f *testing.F) {
	frame, _ := newLZ4Framer().Compress(new(bytes.Buffer), text(300))
	f.Add(frame)
	f.Add(libraryFrame(f, text(300)))
	f.Add(libraryFrame(f, noise(40, 1)))
	f.Fuzz(func(t *testing.T, frame []byte) {
		got, ok := decompressLZ4(nil, frame, 1<<20)
		if !ok {
			return
		}
		if want, _ := io.ReadAll(lz4.NewReader(bytes.NewReader(frame))); !bytes.Equal(got, want) {
			t.Fatalf("read %x, the library %x", got, want)
		}
	})
}
