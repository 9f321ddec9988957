package when

import (
	"strings"
	"testing"
	"time"
)

func TestDay_IsAWholeCalendarDay(t *testing.T) {
	t.Parallel()
	now := time.Date(2026, 3, 29, 22, 30, 0, 0, time.UTC) // already March 30 in Berlin
	for text, want := range map[string]string{
		"yesterday":                   "2026-03-28T00:00:00Z 2026-03-29T00:00:00Z",
		"today":                       "2026-03-29T00:00:00Z 2026-03-30T00:00:00Z",
		"2025-12-31":                  "2025-12-31T00:00:00Z 2026-01-01T00:00:00Z",
		"yesterday Europe/Berlin":     "2026-03-28T23:00:00Z 2026-03-29T22:00:00Z", // 23 hours
		"2025-10-26 Europe/Berlin":    "2025-10-25T22:00:00Z 2025-10-26T23:00:00Z", // 25 hours
		"2025-09-07 America/Santiago": "2025-09-07T04:00:00Z 2025-09-08T03:00:00Z", // no midnight
		"2021-10-29 Asia/Amman":       "2021-10-28T21:00:00Z 2021-10-29T22:00:00Z", // two midnights
		"2026-01-31 09:00 +01:00":     "2026-01-31T08:00:00Z 2026-01-31T08:00:00Z",
		"-24h":                        "2026-03-28T22:30:00Z 2026-03-28T22:30:00Z",
	} {
		start, startErr := ParseStart(text, time.UTC, now)
		stop, stopErr := ParseStop(text, time.UTC, now)
		if got := Text(start.From(now)) + " " + Text(stop.From(now)); got != want || startErr != nil || stopErr != nil {
			t.Errorf("%s is %s (%v, %v), want %s", text, got, startErr, stopErr, want)
		}
	}
	for text, want := range map[string]string{
		"2026-02-30": "not a date", "0001-01-01": "not a date", "yesterday Berlin": "not a time zone", "today Local": "not a time zone",
		"2026-01-31 08:00": "has no zone", "tomorrow": "is not a time", "": "is not a time",
	} {
		if _, err := ParseStart(text, time.UTC, now); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: error %v, want one with %q", text, err, want)
		}
	}
}

func TestDay_StartsWhenTheDateChanges(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"America/Havana", "America/Santiago", "Asia/Beirut", "Pacific/Kiritimati", "Australia/Lord_Howe", "Europe/Berlin"} {
		zone, err := ParseZone(name)
		if err != nil {
			t.Fatal(err)
		}
		for date := time.Date(2024, 1, 1, 0, 0, 0, 0, time.UTC); date.Year() < 2046; date = date.AddDate(0, 0, 1) {
			if start := startOfDay(date, 0, zone).In(zone); start.Day() != date.Day() || start.Add(-time.Second).Day() == date.Day() {
				t.Fatalf("%s starts at %s in %s", date.Format(time.DateOnly), start, name)
			}
		}
	}
}

func FuzzParseStop(f *testing.F) {
	for _, seed := range []string{"yesterday", "today Asia/Beirut", "2026-01-31 UTC", "-1d"} {
		f.Add(seed)
	}
	now := time.Date(2026, 3, 10, 12, 0, 0, 0, time.UTC)
	f.Fuzz(func(t *testing.T, text string) {
		start, startErr := ParseStart(text, time.UTC, now)
		stop, stopErr := ParseStop(text, time.UTC, now)
		if (startErr == nil) != (stopErr == nil) || stop.From(now).Before(start.From(now)) {
			t.Errorf("%q is %v (%v) to %v (%v)", text, start, startErr, stop, stopErr)
		}
	})
}
