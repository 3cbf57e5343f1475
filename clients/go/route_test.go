package apexkv

// The rules whose times are too long for the corpus to wait for.

import (
	"testing"
	"time"
)

func newRoute() *route {
	return &newLane(newMembers([]string{"a:1"}), must(Options{}.withDefaults())).route
}

func TestPausesDoubleUpToTheBoundAndStartOverAfterAResult(t *testing.T) {
	r := newRoute()
	for range 2 {
		for _, longest := range []time.Duration{0, 10, 20, 40, 80, 160, 320, 500, 500} {
			if pause := r.pause(); pause < longest*time.Millisecond/2 || pause > longest*time.Millisecond {
				t.Errorf("paused %v, want up to %d ms", pause, longest)
			}
		}
		r.served()
	}
}

func TestForwardingLastsTwiceAsLongEachTimeUpToTenMinutes(t *testing.T) {
	r, now := newRoute(), time.Now()
	for _, seconds := range []time.Duration{1, 2, 4, 8, 16, 32, 64, 128, 256, 512, 600, 600} {
		r.follow("leader:1", now)
		r.connectFailed("refused", now)
		r.served()
		if end := now.Add(seconds * time.Second); r.wantsRedirect(end.Add(-1)) || !r.wantsRedirect(end) {
			t.Errorf("forwarding does not last %d s", seconds)
		}
	}
}
