package support

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"net/url"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"lockstep/api"
	"lockstep/config"
	"lockstep/internal/app/cli/command"
	"lockstep/internal/app/service/apiview"
	"lockstep/internal/app/service/standby"
	"lockstep/internal/app/ui"
	"lockstep/internal/base/parallel"
	"lockstep/internal/base/pause"
	"lockstep/internal/base/waiting"
	"lockstep/internal/base/xslices"
	"lockstep/internal/model"
)

const (
	linksAtOnce = 8
	// latestDrills is the number of drill reports of a link in a bundle.
	latestDrills = 3
)

// linkReader is a running service, or the clusters themselves.
type linkReader interface {
	Lanes(ctx context.Context, link string) ([]api.Lane, error)
	Groups(ctx context.Context, link string) ([]api.Group, error)
	Topics(ctx context.Context, link string) ([]api.Topic, error)
	Gaps(ctx context.Context, link string) ([]api.Gap, error)
	FailoverRuns(ctx context.Context, link string) ([]model.FailoverRun, error)
	drills(ctx context.Context, link string) ([]api.DrillReport, error)
}

// collect fills the bundle. Queries run side by side, so that one that hangs costs only its own file. An interrupt ends them
// like the time limit does.
func collect(cmd *cobra.Command, e *command.Env, o options, b *bundle) {
	cfg := collectConfig(cmd, e, b)
	client, err := e.Service(cmd)
	waiting.LiftLimit(cmd.Context())
	ctx, cancel := context.WithTimeout(cmd.Context(), o.timeout) // only now: a configuration in a pipe may take any time
	defer cancel()
	var node sync.WaitGroup
	defer node.Wait()
	if err != nil { // it may quote the configuration or the command line
		ui.Printf(e.Stderr, "%v\n", err)
		err = errors.New("the configuration or the flags name no usable service; lockstep status prints the error")
		b.add("metrics.txt", nil, err)
		b.add("profiles", nil, err)
		b.add("status.json", nil, err)
	} else {
		svc := service{client}
		node.Go(func() { svc.collectNode(cmd.Context(), o, b) })
		if links, ok := svc.collectStatus(ctx, o.timeout/2, b); ok { // the other half is for reading the clusters
			b.index.LinksFrom = "service"
			eachLink(links, func(l api.Link) { collectLink(ctx, b, svc, l) })
			return
		}
	}
	if cfg == nil {
		b.add("links", nil, errors.New("they need a service or a valid configuration"))
		return
	}
	b.index.LinksFrom = "clusters"
	links := xslices.Map(cfg.Links, func(l config.Link) api.Link { return api.Link{Name: l.Name, Staging: l.Staging()} })
	eachLink(links, func(l api.Link) {
		own := clusters{standby.NewOffline(ctx, cfg, slog.New(slog.DiscardHandler))} // a shared one would wait for each target in turn
		defer own.Close()
		collectLink(ctx, b, own, l)
	})
}

// collectConfig adds the configuration that this command reads if it is valid, and returns what is usable of it.
func collectConfig(cmd *cobra.Command, e *command.Env, b *bundle) *config.Config {
	cfg, err := e.Load(cmd)
	if err != nil {
		b.add("config.yaml", nil, redactLoadError(err))
		return nil
	}
	if err := cfg.Invalid.Err(); err != nil {
		b.add("config.yaml", nil, redactLoadError(err))
		return cfg
	}
	text, err := redactConfig(cfg)
	b.add("config.yaml", text, err)
	return cfg
}

func eachLink(links []api.Link, collect func(api.Link)) {
	parallel.For(len(links), linksAtOnce, func(i int) { collect(links[i]) })
}

func collectLink(ctx context.Context, b *bundle, from linkReader, l api.Link) {
	queries := map[string]func() ([]byte, error){
		"lanes":  func() ([]byte, error) { return asList(from.Lanes(ctx, l.Name)) },
		"groups": func() ([]byte, error) { return asList(from.Groups(ctx, l.Name)) },
		"topics": func() ([]byte, error) { return asList(from.Topics(ctx, l.Name)) },
		"gaps":   func() ([]byte, error) { return asList(from.Gaps(ctx, l.Name)) },
	}
	if !l.Staging {
		queries["drills"] = func() ([]byte, error) { return asList(from.drills(ctx, l.Name)) }
		queries["failovers"] = func() ([]byte, error) {
			runs, err := from.FailoverRuns(ctx, l.Name)
			return asList(redactRuns(runs), err)
		}
	}
	var all sync.WaitGroup
	for name, query := range queries {
		all.Go(func() {
			content, err := withinRateLimit(ctx, query)
			b.add("link-"+url.PathEscape(l.Name)+"/"+name+".json", content, err)
		})
	}
	all.Wait()
}

// withinRateLimit repeats a query while the service rejects it as one too many.
func withinRateLimit(ctx context.Context, query func() ([]byte, error)) ([]byte, error) {
	for {
		content, err := query()
		if e, ok := errors.AsType[*api.Error](err); !ok || e.Code != api.CodeRateLimited || !pause.For(ctx, time.Second) {
			return content, err
		}
	}
}

// service reads from a running node.
type service struct{ *api.Client }

func (s service) fetch(ctx context.Context, query url.Values, path ...string) ([]byte, error) {
	var body bytes.Buffer
	err := s.Fetch(ctx, &body, query, path...)
	return body.Bytes(), err
}

// collectStatus adds the status, which includes the nodes of a cluster, and returns its links.
func (s service) collectStatus(ctx context.Context, timeout time.Duration, b *bundle) ([]api.Link, bool) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	status, err := s.Status(ctx)
	content, err := asJSON(redactStatus(status), err)
	b.add("status.json", content, err)
	return status.Links, err == nil
}

// collectNode adds what does not depend on the status: profiles matter most when that hangs.
func (s service) collectNode(ctx context.Context, o options, b *bundle) {
	var all sync.WaitGroup
	defer all.Wait()
	get := func(file string, timeout time.Duration, query url.Values, path ...string) {
		all.Go(func() {
			ctx, cancel := context.WithTimeout(ctx, timeout)
			defer cancel()
			content, err := withinRateLimit(ctx, func() ([]byte, error) { return s.fetch(ctx, query, path...) })
			b.add(file, content, err)
		})
	}
	get("metrics.txt", o.timeout, nil, "metrics")
	get("profiles/goroutine.pprof", o.timeout, nil, "api", "v1", "profiles", "goroutine")
	get("profiles/heap.pprof", o.timeout, nil, "api", "v1", "profiles", "heap")
	if o.cpuSeconds > 0 {
		get("profiles/cpu.pprof", o.timeout+time.Duration(o.cpuSeconds)*time.Second, url.Values{"seconds": {strconv.Itoa(o.cpuSeconds)}}, "api", "v1", "profiles", "cpu")
	}
}

func (s service) drills(ctx context.Context, link string) ([]api.DrillReport, error) {
	list, err := fetchJSON[api.Drills](ctx, s, "api", "v1", "links", link, "drills")
	if err != nil {
		return nil, err
	}
	var reports []api.DrillReport
	for _, d := range list.Drills[:min(len(list.Drills), latestDrills)] {
		one, err := fetchJSON[api.DrillAnswer](ctx, s, "api", "v1", "links", link, "drills", d.ID)
		if err != nil {
			return nil, err
		}
		reports = append(reports, one.Drill)
	}
	return reports, nil
}

func fetchJSON[T any](ctx context.Context, s service, path ...string) (v T, err error) {
	body, err := s.fetch(ctx, nil, path...)
	if err == nil {
		err = json.Unmarshal(body, &v)
	}
	return v, err
}

// clusters reads a link's state topic and its clusters, without a service.
type clusters struct{ *standby.Offline }

// FailoverRuns implements linkReader.
func (c clusters) FailoverRuns(ctx context.Context, link string) ([]model.FailoverRun, error) {
	state, err := c.Open(ctx, link)
	if err != nil {
		return nil, err
	}
	runs := state.Runs.Runs()
	slices.Reverse(runs)
	return runs, nil
}

func (c clusters) drills(ctx context.Context, link string) ([]api.DrillReport, error) {
	state, err := c.Open(ctx, link)
	if err != nil {
		return nil, err
	}
	all := state.Drills.All()
	return xslices.Map(all[:min(len(all), latestDrills)], apiview.Drill), nil
}
