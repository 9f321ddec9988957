package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"lockstep/internal/test/kafkatest"
)

// The TCP cases use two network namespaces without a route to anywhere else: one for the brokers and the benchmark, one
// for the copier. A veth pair is the near route between them, and two TUN devices with a delay are the far route.
const (
	brokersNearIP, copierNearIP = "10.201.0.1", "10.201.0.2"
	brokersFarIP, copierFarIP   = "10.201.1.1", "10.201.1.2"
)

// runInNamespaces creates the namespaces, runs the benchmark again inside them, and removes them.
func runInNamespaces(ctx context.Context, o options, args []string) (err error) {
	if os.Geteuid() != 0 {
		return errors.New("the TCP cases create network namespaces and must run as root")
	}
	brokers, copier := fmt.Sprintf("lsb%d-b", os.Getpid()), fmt.Sprintf("lsb%d-c", os.Getpid())
	var tuns []*os.File
	for _, ns := range []string{brokers, copier} {
		if err := ip("netns add " + ns); err != nil {
			return err
		}
		defer func() { err = errors.Join(err, ip("netns delete "+ns)) }()
		tun, err := openTUN(ns)
		if err != nil {
			return err
		}
		defer tun.Close()
		tuns = append(tuns, tun)
	}
	if err := ip(fmt.Sprintf("-n %s link add near type veth peer name near netns %s", brokers, copier)); err != nil {
		return err
	}
	if err := errors.Join(configureNamespace(brokers, brokersNearIP, brokersFarIP), configureNamespace(copier, copierNearIP, copierFarIP)); err != nil {
		return err
	}
	defer relay(ctx, tuns[0], tuns[1])()

	cmd := exec.CommandContext(ctx, "ip", slices.Concat([]string{"netns", "exec", brokers, o.self}, args, []string{"-lockstep", o.binary, "-previous", o.previous, "-copier-netns", copier})...)
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
	cmd.Cancel, cmd.WaitDelay = func() error { return cmd.Process.Signal(syscall.SIGTERM) }, 30*time.Second
	if err := cmd.Run(); err != nil {
		return fmt.Errorf("run in network namespaces: %w", err)
	}
	return nil
}

// configureNamespace moves the TUN device named like the namespace into it, and brings both routes up.
func configureNamespace(ns, nearIP, farIP string) error {
	return ip(
		fmt.Sprintf("link set %[1]s netns %[1]s", ns),
		fmt.Sprintf("-n %s link set lo up", ns),
		fmt.Sprintf("-n %s address add %s/24 dev near", ns, nearIP),
		fmt.Sprintf("-n %s link set near up", ns),
		fmt.Sprintf("-n %[1]s address add %[2]s/24 dev %[1]s", ns, farIP),
		fmt.Sprintf("-n %[1]s link set %[1]s mtu 9000 txqueuelen 10000 up", ns),
	)
}

// relay carries packets between two TUN devices with the far round trip, until the returned function is called.
func relay(ctx context.Context, a, b *os.File) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	d := kafkatest.Distance{RoundTrip: farRoundTrip}
	var wg sync.WaitGroup
	wg.Go(func() { d.Carry(ctx, a, b) })
	wg.Go(func() { d.Carry(ctx, b, a) })
	return func() {
		cancel()
		_, _ = a.Close(), b.Close() // ends the reads
		wg.Wait()
	}
}

// ip runs commands of iproute2 until one fails.
func ip(commands ...string) error {
	for _, c := range commands {
		if out, err := exec.Command("ip", strings.Fields(c)...).CombinedOutput(); err != nil {
			return fmt.Errorf("ip %s: %w: %s", c, err, out)
		}
	}
	return nil
}
