package phrase

import "testing"

func TestPhrases(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ got, want string }{
		{Count(0, "lane"), "0 lanes"},
		{Count(1, "lane"), "1 lane"},
		{Count(int64(2), "lane"), "2 lanes"},
		{List(nil), ""},
		{List([]string{"a", "b", "c"}), "a, b, c"},
		{List([]string{"a", "b", "c", "d"}), "a, b, c and 1 more"},
		{ListUpTo(2, []int32{1, 2, 5, 7}), "1, 2 and 2 more"},
	} {
		if c.got != c.want {
			t.Errorf("got %q, want %q", c.got, c.want)
		}
	}
}
