package demo

import (
	"context"
	"fmt"
	"io"
	"math"
	"net"
	"os"
	"os/signal"
	"strconv"
	"syscall"
	"time"

	"lockstep/internal/app/apitoken"
	"lockstep/internal/app/ui"
	"lockstep/internal/model"
)

const (
	webPort     = 7490
	servicePort = 7480 // where commands look for a real service
)

// webDemo keeps a demo running while the user works in the console.
type webDemo struct {
	*demo
	addr, token string
	load        workload
	kill        chan os.Signal
	killCommand string
	run         model.FailoverRun // the failover as it was last handled
}

// RunWeb serves the console of a service between two simulated clusters until ctx ends. listen is its address, or "" for the
// default. With waits, a line from in kills the primary, or starts it again.
func RunWeb(ctx context.Context, in io.Reader, out io.Writer, waits bool, listen string) error {
	addr, err := webAddress(listen)
	if err != nil {
		return err
	}
	// Neither a closed terminal nor a repeated SIGTERM may end the demo before it has stopped its service and deleted its files.
	signals := []os.Signal{syscall.SIGTERM}
	if !signal.Ignored(syscall.SIGHUP) {
		signals = append(signals, syscall.SIGHUP)
	}
	ctx, stop := signal.NotifyContext(ctx, signals...)
	defer stop()
	w := &webDemo{addr: addr, load: varyingWorkload(), kill: make(chan os.Signal, 1)}
	w.killCommand = notifyKill(w.kill)
	defer signal.Stop(w.kill)
	return inTempDir(newTalk(in, out, waits), func(d *demo, dir string) error {
		w.demo = d
		if err := d.openAt(dir, addr); err != nil {
			return err
		}
		if err := w.serve(ctx); ctx.Err() == nil {
			return d.explain(ctx, err)
		}
		return nil
	})
}

// webAddress returns a free loopback address for the console.
func webAddress(listen string) (string, error) {
	if listen == "" {
		if addr, err := freeAddress(loopback(webPort)); err == nil {
			return addr, nil
		}
		listen = loopback(0)
	}
	host, port, err := net.SplitHostPort(listen)
	number, notPort := strconv.ParseUint(port, 10, 16)
	switch {
	case err != nil || notPort != nil:
		return "", ui.Usage(fmt.Errorf("--listen %q is not a host and a port, such as %s", listen, loopback(webPort)))
	case host != "localhost" && !net.ParseIP(host).IsLoopback():
		return "", ui.Usage(fmt.Errorf("--listen %q is not a loopback address, and the demo has no TLS", listen))
	case number == servicePort:
		return "", ui.Usage(fmt.Errorf("--listen %q: commands would mistake the demo for a real service on port %d; choose another port", listen, servicePort))
	}
	addr, err := freeAddress(listen)
	if err != nil {
		return "", fmt.Errorf("--listen: %w", err)
	}
	return addr, nil
}

// freeAddress checks that addr can be bound, and replaces port 0 with a free port.
func freeAddress(addr string) (string, error) {
	if host, port, _ := net.SplitHostPort(addr); port == "0" {
		free, err := demoPort()
		if err != nil {
			return "", err
		}
		addr = net.JoinHostPort(host, strconv.Itoa(free))
	}
	l, err := net.Listen("tcp", addr)
	if err != nil {
		return "", err
	}
	return l.Addr().String(), l.Close()
}

// varyingWorkload writes between about 100 and 500 records a second.
func varyingWorkload() workload {
	began := time.Now()
	groups := append(demoGroups(), demoGroup{"analytics", viewsTopic}, demoGroup{"warehouse", stockTopic})
	return workload{groups, func() time.Duration {
		t := time.Since(began).Seconds()
		rounds := 7 + 3*math.Sin(t/10) + 1.5*math.Sin(t/3)
		return time.Duration(float64(time.Second) / rounds)
	}}
}

// serve starts everything, and then follows what the user does. It returns only with an error.
func (w *webDemo) serve(ctx context.Context) error {
	if err := w.start(ctx); err != nil {
		return err
	}
	check, clean := time.NewTicker(500*time.Millisecond), time.NewTicker(time.Minute)
	defer check.Stop()
	defer clean.Stop()
	for enter := w.enter; ; {
		var err error
		select {
		case <-ctx.Done():
			err = ctx.Err()
		case _, open := <-enter:
			if open {
				err = w.togglePrimary(ctx)
			} else {
				enter = nil
			}
		case <-w.kill:
			err = w.togglePrimary(ctx)
		case <-check.C:
			err = w.followFailover(ctx)
		case <-clean.C:
			w.cleanLogs()
		}
		if err != nil {
			return err
		}
	}
}

func (w *webDemo) start(ctx context.Context) (err error) {
	w.say("Starting two simulated Kafka clusters, a shop that writes and reads, and Lockstep.")
	if err := w.load.createTopics(w.primary, map[string]string{"retention.ms": "300000"}); err != nil {
		return err
	}
	w.shop, err = openShop(w.primary, w.load, map[demoPart]int{})
	if err != nil {
		return err
	}
	if err := w.copier.start(ctx); err != nil {
		return err
	}
	w.discardInput()
	w.token, err = apitoken.Read(apitoken.File(dataDir(w.copier.dir)))
	if err != nil {
		return err
	}
	text := "Console: " + w.link("") + "\n\n"
	if w.enter != nil {
		text += "Press Enter to kill the primary, and again to bring it back.\n"
	}
	if w.killCommand != "" {
		text += "To kill or restart the primary from another shell: " + w.killCommand + "\n"
	}
	w.show(text + "Ctrl-C stops the demo and deletes its data.")
	return nil
}

// link returns the address of a page of the console, which also signs in.
func (w *webDemo) link(page string) string { return apitoken.Link("http://"+w.addr+"/"+page, w.token) }

// cleanLogs applies retention and compaction, which bound the clusters' memory and files. Until a failover, Lockstep itself
// deletes the backup's old records.
func (w *webDemo) cleanLogs() {
	w.backup.fake.Compact()
	if w.primary.fake != nil {
		w.primary.fake.Compact()
	}
}

// togglePrimary kills the primary, or starts it again with the data that it had.
func (w *webDemo) togglePrimary(ctx context.Context) error {
	if err := w.followFailover(ctx); err != nil { // one may have started since the last check
		return err
	}
	if w.primary.fake != nil {
		return w.killPrimary()
	}
	if err := w.primary.start(); err != nil {
		return err
	}
	w.say("The primary is back.")
	if w.shop.at == w.primary && (w.run.ID == "" || w.run.State == model.RunAborted) {
		w.say("The shop runs there again.")
		return w.reopenShop(w.primary)
	}
	return nil
}

// killPrimary stops the primary's brokers, and the shop if it runs there.
func (w *webDemo) killPrimary() error {
	if w.shop.at == w.primary && !w.shop.closed {
		if err := w.shop.close(); err != nil { // first: clients take seconds to give up on dead brokers
			return err
		}
	}
	w.primary.crash()
	if w.shop.at == w.backup {
		w.say("The primary is down. The shop keeps running on the backup.")
		return nil
	}
	w.say("The primary is down, and the shop with it. Fail over in the console:")
	w.show(w.link("#/failover?link=" + demoLink))
	return nil
}

// followFailover does with the shop what an operator would: it stops it when a failover starts, and starts it on the cluster that
// is in charge afterwards.
func (w *webDemo) followFailover(ctx context.Context) error {
	link, from, to := demoLink, w.primary, w.backup
	if w.shop.at == w.backup {
		link, from, to = demoWayBack, to, from
	}
	if to.fake == nil { // it has the link's runs
		return nil
	}
	var runs []model.FailoverRun
	err := poll(ctx, "the service responds", func() (_ bool, err error) {
		runs, err = w.copier.client.FailoverRuns(ctx, link)
		return true, err
	})
	if runs = sinceFailback(runs); err != nil || len(runs) == 0 || runs[0].ID == w.run.ID && runs[0].State == w.run.State {
		return err
	}
	w.run = runs[0]
	if !w.shop.closed {
		w.say("A failover has started, so the shop stops on the %s.", from.name)
		if err := w.shop.close(); err != nil {
			w.say("Its last requests failed: %v", err) // expected behind a fence
		}
	}
	switch state := w.run.State; {
	case state == model.RunAborted && from.fake != nil:
		w.say("The failover was aborted. The shop runs on the %s again.", from.name)
		return w.reopenShop(from)
	case state == model.RunFailed || state == model.RunInterrupted:
		w.say("The failover did not finish. Resume or abort it in the console.")
	case state != model.RunDone && state != model.RunPartly:
	case w.someTopicsRemain(runs):
		w.say("Only some topics have failed over. The shop needs them all: fail over the rest.")
	default:
		return w.moveTo(ctx, to, link)
	}
	return nil
}

// sinceFailback returns the failovers of a link since it was last reversed. Runs are newest first.
func sinceFailback(runs []model.FailoverRun) (failovers []model.FailoverRun) {
	for _, r := range runs {
		if r.Plan.Kind == model.KindFailover {
			failovers = append(failovers, r)
		} else if len(r.Plan.Options.Topics) == 0 { // with topics, it only restores them
			break
		}
	}
	return failovers
}

// someTopicsRemain reports whether the failovers so far leave one of the shop's topics on the source.
func (w *webDemo) someTopicsRemain(runs []model.FailoverRun) bool {
	moved := map[string]bool{}
	for _, r := range runs {
		if r.State != model.RunDone && r.State != model.RunPartly {
			continue
		}
		if len(r.Plan.Options.Topics) == 0 {
			return false
		}
		for _, topic := range r.Plan.Options.Topics {
			moved[topic] = true
		}
	}
	return len(moved) < len(w.load.groups)
}

func (w *webDemo) reopenShop(at *demoCluster) (err error) {
	w.shop, err = openShop(at, w.load, w.shop.writer.last)
	return err
}

// moveTo starts the shop on the target of a link, and shows where each group resumes.
func (w *webDemo) moveTo(ctx context.Context, to *demoCluster, link string) error {
	from := w.shop.at
	w.run = model.FailoverRun{}
	w.say("The %s has taken over, and the shop now runs there. Each group resumes at its last synced offset:", to.name)
	if err := w.moveShop(ctx, to, w.load, false); err != nil {
		return err
	}
	if from.fake == nil {
		w.say("Bring the primary back in the same way that you killed it.")
	}
	w.say("To make the %s the standby, fail back link %s in the console.", from.name, link)
	return nil
}
