package apexkv

import (
	"context"
	"errors"
	"net"
	"slices"
	"sync"
	"time"
)

const firstsMax, sharesMax = 256, 4

// dialer tries the addresses of a name in turn. The node that accepts may be silent or without a
// quorum, so each dial starts with another address.
type dialer struct {
	timeout time.Duration
	lookup  func(ctx context.Context, host string) ([]string, error)
	mutex   sync.Mutex
	firsts  []string // The addresses that dials started with, newest first.
}

func (d *dialer) dial(ctx context.Context, address string) (net.Conn, error) {
	host, port, _ := net.SplitHostPort(address)
	hosts, err := d.lookup(ctx, host)
	if err != nil {
		return nil, err
	}
	targets := make([]string, len(hosts))
	for i, host := range hosts {
		targets[i] = net.JoinHostPort(host, port)
	}
	d.order(targets)
	err = errors.New("the name has no address")
	for _, target := range targets {
		attempt := net.Dialer{Timeout: d.timeout / time.Duration(min(len(targets), sharesMax))}
		var tcp net.Conn
		if tcp, err = attempt.DialContext(ctx, "tcp", target); err == nil {
			return tcp, nil
		}
	}
	return nil, err
}

func (d *dialer) order(targets []string) {
	if len(targets) < 2 {
		return
	}
	d.mutex.Lock()
	defer d.mutex.Unlock()
	age := func(target string) int {
		if at := slices.Index(d.firsts, target); at >= 0 {
			return at
		}
		return firstsMax
	}
	slices.SortStableFunc(targets, func(a, b string) int { return age(b) - age(a) })
	d.firsts = slices.Insert(d.firsts[:min(len(d.firsts), firstsMax-1)], 0, targets[0])
}
