package when

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

func TestDurationInWords_ErrorHasItsSpelling(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"30 days": "30d", "30days": "30d", "30D": "30d", "1 Day": "1d", "2w": "14d", "1.5 weeks": "10.5d", "6 months": "180d", "1y": "365d",
		"1 hour and 30 minutes": "1h30m", "1h 30m": "1h30m", "1 week, 2 days": "9d", "5min": "5m", "10 secs": "10s", "250 millis": "250ms", "an hour": "1h",
		"daily": "1d", "every 2 hours": "2h", "6M": "", "1,5 days": "", "2 fortnights": "", "days": "", "soon": "", "9999999 years": "",
	} {
		_, units := ParseUnits(text)
		_, duration := ParseDuration(text)
		for _, err := range []error{units, duration} {
			if _, got, _ := strings.Cut(fmt.Sprint(err), "did you mean "); err == nil || strings.TrimSuffix(got, "?") != want {
				t.Errorf("%s: %v; want the suggestion %q", text, err, want)
			}
		}
	}
}

func TestRelativeTimeInWords_ErrorHasItsSpelling(t *testing.T) {
	t.Parallel()
	for _, text := range []string{"-7 days", "7 days ago", "7d ago", "1 week"} {
		if _, err := ParseStart(text, time.UTC, time.Now()); !strings.Contains(fmt.Sprint(err), "did you mean -7d?") {
			t.Errorf("%s: %v", text, err)
		}
	}
}
