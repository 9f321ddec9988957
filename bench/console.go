package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"regexp"
	"time"
)

// consolePoll is the interval at which the web console requests the overview.
const consolePoll = 2 * time.Second

// openConsole sends the requests of an open console for idleWindow, and notes their time and their CPU use beyond i.Cores.
func (i *idle) openConsole(ctx context.Context, c *child) error {
	ctx, cancel := c.watched(ctx)
	defer cancel()
	addr, err := c.apiAddress()
	if err != nil {
		return err
	}
	before, err := c.cpu()
	if err != nil {
		return err
	}
	start := time.Now()
	for elapsed := consolePoll; elapsed <= idleWindow; elapsed += consolePoll {
		sent := time.Now()
		link, err := getOverview(ctx, addr, i.Lanes)
		if err != nil {
			return err
		}
		if elapsed == consolePoll { // the console loads the history when it opens
			if err := getHistory(ctx, addr, link); err != nil {
				return err
			}
		}
		i.FirstPage = max(i.FirstPage, time.Since(sent).Seconds())
		if err := pause(ctx, time.Until(start.Add(elapsed))); err != nil {
			return err
		}
	}
	after, cpuErr := c.cpu()
	i.ConsoleCores = max(0, (after-before).Seconds()/time.Since(start).Seconds()-i.Cores)
	rss, err := c.peakMemory()
	say("idle: a console adds %.1f %% of a core; its slowest page took %.0f ms; %.0f MB", i.ConsoleCores*100, i.FirstPage*1000, rss/1e6)
	return errors.Join(cpuErr, err)
}

// apiAddress reads from Lockstep's log which port its API took.
func (c *child) apiAddress() (string, error) {
	log, err := os.ReadFile(c.log)
	if err != nil {
		return "", err
	}
	found := regexp.MustCompile(`listening.*?(127\.0\.0\.1:\d+)`).FindSubmatch(log)
	if found == nil {
		return "", fmt.Errorf("%s does not name the API's address", c.log)
	}
	return string(found[1]), nil
}

// getOverview requests the first page's data, checks that they cover all lanes and have a verdict, and returns the link's name.
func getOverview(ctx context.Context, addr string, lanes int) (string, error) {
	got, err := getJSON[struct {
		Links []struct {
			Name  string
			Lanes struct{ Total int }
			Safe  struct{ Answer string } `json:"safe_to_fail_over"`
		}
	}](ctx, addr, "overview")
	if err != nil {
		return "", err
	}
	if len(got.Links) != 1 || got.Links[0].Lanes.Total != lanes || got.Links[0].Safe.Answer != "yes" && got.Links[0].Safe.Answer != "no" {
		return "", fmt.Errorf("the overview has %+v, want one link with %d lanes and a verdict", got.Links, lanes)
	}
	return got.Links[0].Name, nil
}

// getHistory requests the charts' data. That there are some shows that the idle CPU use includes their sampling.
func getHistory(ctx context.Context, addr, link string) error {
	got, err := getJSON[struct{ Traffic []struct{} }](ctx, addr, "links/"+link+"/traffic")
	if err == nil && len(got.Traffic) == 0 {
		return errors.New("the idle service has recorded no traffic history")
	}
	return err
}

func getJSON[T any](ctx context.Context, addr, path string) (out T, err error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+addr+"/api/v1/"+path, http.NoBody)
	if err != nil {
		return out, err
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return out, err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return out, fmt.Errorf("get %s: %s", path, resp.Status)
	}
	if err := json.NewDecoder(resp.Body).Decode(&out); err != nil {
		return out, fmt.Errorf("read %s: %w", path, err)
	}
	return out, nil
}
