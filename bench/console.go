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
		if err := getOverview(ctx, addr, i.Lanes); err != nil {
			return err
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

// getOverview requests the first page's data, and checks that they cover all lanes and have a verdict.
func getOverview(ctx context.Context, addr string, lanes int) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+addr+"/api/v1/overview", http.NoBody)
	if err != nil {
		return err
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	var got struct {
		Links []struct {
			Lanes struct{ Total int }
			Safe  struct{ Answer string } `json:"safe_to_fail_over"`
		}
	}
	if err := json.NewDecoder(resp.Body).Decode(&got); err != nil {
		return fmt.Errorf("read the overview (%s): %w", resp.Status, err)
	}
	if len(got.Links) != 1 || got.Links[0].Lanes.Total != lanes || got.Links[0].Safe.Answer != "yes" && got.Links[0].Safe.Answer != "no" {
		return fmt.Errorf("the overview (%s) has %+v, want one link with %d lanes and a verdict", resp.Status, got.Links, lanes)
	}
	return nil
}
