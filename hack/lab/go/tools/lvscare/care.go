package main

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log"
	"net"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"sync"
	"time"

	"github.com/vishvananda/netlink"
)

const routeMetric = 50

// health is the state of a real server in IPVS.
type health int

const (
	absent health = iota
	weighted
	drained
)

// care creates the virtual server and updates its real servers until the context is cancelled.
func care(ctx context.Context, wanted settings) error {
	if err := loadModules(); err != nil {
		log.Print(err)
	}
	exists := ipvsadm("-L", "-n", "-t", wanted.virtual) == nil
	if wanted.clean {
		if !exists {
			return nil
		}
		return ipvsadm("-D", "-t", wanted.virtual)
	}
	if err := addRoute(wanted.virtual); err != nil {
		return err
	}
	// Like the real lvscare, it keeps the real servers of an earlier run, also those that are not among its arguments.
	if !exists {
		if err := ipvsadm("-A", "-t", wanted.virtual, "-s", wanted.scheduler); err != nil {
			return err
		}
	}
	state := map[string]health{}
	for _, server := range wanted.real {
		if exists && ipvsadm("-e", "-t", wanted.virtual, "-r", server, "-m", "-w", "1") == nil {
			state[server] = weighted
		}
	}
	for {
		round(ctx, wanted, state)
		if wanted.runOnce {
			return nil
		}
		select {
		case <-ctx.Done():
			return nil // the real lvscare leaves the virtual server behind too
		case <-time.After(wanted.interval):
		}
	}
}

// round checks every real server once and updates IPVS.
func round(ctx context.Context, wanted settings, state map[string]health) {
	answers := make([]error, len(wanted.real))
	var waiting sync.WaitGroup
	for index, server := range wanted.real {
		waiting.Add(1)
		go func() {
			defer waiting.Done()
			answers[index] = check(ctx, wanted, server)
		}()
	}
	waiting.Wait()
	for index, server := range wanted.real {
		next, err := update(wanted, server, state[server], answers[index])
		if err != nil {
			log.Printf("%s: %v", server, err)
			continue
		}
		if next != state[server] {
			log.Printf("%s: %s (%v)", server, []string{"removed", "in use", "no new connections"}[next], answers[index])
		}
		state[server] = next
	}
}

// update changes a real server in IPVS. After the first failed check it gets no new connections, after the second one
// update removes it.
func update(wanted settings, server string, now health, problem error) (health, error) {
	switch {
	case problem == nil && now == absent:
		return weighted, ipvsadm("-a", "-t", wanted.virtual, "-r", server, "-m", "-w", "1")
	case problem == nil && now == drained:
		return weighted, ipvsadm("-e", "-t", wanted.virtual, "-r", server, "-m", "-w", "1")
	case problem != nil && now == weighted:
		return drained, ipvsadm("-e", "-t", wanted.virtual, "-r", server, "-m", "-w", "0")
	case problem != nil && now == drained:
		return absent, ipvsadm("-d", "-t", wanted.virtual, "-r", server)
	}
	return now, nil
}

func check(ctx context.Context, wanted settings, server string) error {
	ctx, cancel := context.WithTimeout(ctx, wanted.timeout)
	defer cancel()
	// The real lvscare does not verify certificates either. It only checks whether the server answers.
	transport := &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, DisableKeepAlives: true}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, wanted.schema+"://"+server+wanted.path, nil)
	if err != nil {
		return err
	}
	response, err := (&http.Client{Transport: transport}).Do(request)
	if err != nil {
		return err
	}
	response.Body.Close()
	if response.StatusCode >= http.StatusBadRequest {
		return errors.New(response.Status)
	}
	return nil
}

// addRoute routes connections to the VIP through the host's own address, where IPVS handles them.
func addRoute(virtual string) error {
	address := os.Getenv("LVSCARE_NODE_IP")
	if address == "" {
		if found, err := net.LookupHost("lvscare.node.ip"); err == nil && len(found) > 0 {
			address = found[0]
		}
	}
	if address == "" {
		log.Print("no LVSCARE_NODE_IP and no lvscare.node.ip: not changing the route")
		return nil
	}
	host, _, err := net.SplitHostPort(virtual)
	if err != nil {
		return fmt.Errorf("reading --vs: %w", err)
	}
	target := &net.IPNet{IP: net.ParseIP(host).To4(), Mask: net.CIDRMask(32, 32)}
	route := &netlink.Route{Dst: target, Gw: net.ParseIP(address), Priority: routeMetric}
	if err := netlink.RouteReplace(route); err != nil {
		return fmt.Errorf("adding the route to %s through %s: %w", host, address, err)
	}
	return nil
}

func loadModules() error {
	for _, module := range []string{"ip_vs", "ip_vs_rr", "ip_vs_wrr", "ip_vs_sh"} {
		if output, err := exec.Command("modprobe", module).CombinedOutput(); err != nil {
			return fmt.Errorf("loading %s: %w: %s", module, err, strings.TrimSpace(string(output)))
		}
	}
	return nil
}

func ipvsadm(args ...string) error {
	if output, err := exec.Command("ipvsadm", args...).CombinedOutput(); err != nil {
		return fmt.Errorf("ipvsadm %s: %w: %s", strings.Join(args, " "), err, strings.TrimSpace(string(output)))
	}
	return nil
}
