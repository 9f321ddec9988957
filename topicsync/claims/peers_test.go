package claims

import (
	"testing"
	"time"
)

func TestTimeoutFor_OnlyARestoreGivesUpOnARestore(t *testing.T) {
	t.Parallel()
	const restore, other = "restore-aaaaaaaa-1000", "restore-bbbbbbbb-2000"
	for links, want := range map[[2]string]time.Duration{
		{restore, other}: readTimeout, {restore, "dr"}: time.Hour, {"dr", other}: time.Hour, {"restore-a", "restore-b"}: time.Hour,
	} {
		if got := (&peers{ownLink: links[0]}).timeoutFor(links[1], time.Hour); got != want {
			t.Errorf("%s waits %v for %s, want %v", links[0], got, links[1], want)
		}
	}
}
