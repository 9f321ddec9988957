package phrase

import (
	"errors"
	"strings"
	"testing"
)

func TestPanic_HasNoRecordContent(t *testing.T) {
	t.Parallel()
	const content = "anna@example.com"
	for _, value := range []any{content, errors.New(content), []byte(content)} {
		if text := Panic(value); !strings.HasPrefix(text, "a panic with") || strings.Contains(text, content) {
			t.Errorf("a panic with %T is shown as %q", value, text)
		}
	}
	defer func() {
		if text := Panic(recover()); !strings.Contains(text, "index out of range") {
			t.Errorf("a runtime error is shown as %q", text)
		}
	}()
	_ = strings.Fields(content)[1]
}
