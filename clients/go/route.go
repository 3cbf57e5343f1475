package apexkv

import (
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"time"
)

const forwardMin, forwardMax = time.Second, 10 * time.Minute

// route decides which node a lane dials, whether it asks for redirects, and how long it pauses.
type route struct {
	members      *members
	options      *Options
	index        int // In the round. The one after the main addresses is a spare's.
	sparesTaken  int
	target       string
	redirected   bool          // The target comes from a redirect and has not answered yet.
	redirects    int           // Since a node last ended a call.
	backoff      time.Duration // The bound of the next pause.
	forwardUntil time.Time
	forwardFor   time.Duration
	unreachable  map[string]string
}

func routeOf(known *members, options *Options) route {
	main, _ := known.addresses()
	return route{
		members: known, options: options, target: main[0],
		forwardFor: forwardMin, unreachable: map[string]string{},
	}
}

func (r *route) wantsRedirect(now time.Time) bool {
	return !r.options.DisableRedirects && !now.Before(r.forwardUntil)
}

// served records that a node ended a call.
func (r *route) served() {
	r.backoff, r.redirects, r.sparesTaken = 0, 0, 0
	clear(r.unreachable)
}

func (r *route) connected() {
	r.redirected = false
	delete(r.unreachable, r.target)
}

func (r *route) connectFailed(reason string, now time.Time) {
	if r.redirected {
		r.forward(now)
	}
	r.unreachable[r.target] = r.target + ": " + reason
}

func (r *route) trouble() string {
	if len(r.unreachable) == 0 {
		return r.target + ": no reply"
	}
	return strings.Join(slices.Sorted(maps.Values(r.unreachable)), "; ")
}

func (r *route) follow(address string, now time.Time) {
	r.target, r.redirected = address, true
	if r.redirects++; r.redirects%3 == 0 {
		r.forward(now)
	}
}

func (r *route) moveOn() {
	main, spares := r.members.addresses()
	round, failed := len(main)+min(1, len(spares)), r.target
	for left := round; left > 0 && r.target == failed; left-- {
		if r.index = (r.index + 1) % round; r.index < len(main) {
			r.target = main[r.index]
		} else {
			r.target = spares[r.sparesTaken%len(spares)]
			r.sparesTaken++
		}
	}
	r.redirected = false
}

// pause counts a failure or a redirect. The first of a streak has no pause.
func (r *route) pause() time.Duration {
	longest := r.backoff
	r.backoff = max(r.options.BackoffMin, longest+min(longest, r.options.BackoffMax-longest))
	return longest - rand.N(longest/2+1)
}

func (r *route) forward(now time.Time) {
	r.forwardUntil = now.Add(r.forwardFor)
	r.forwardFor = min(2*r.forwardFor, forwardMax)
}
