package apexkv

import (
	"slices"
	"sync"
)

// groupLinks adds a link for each group, once the client knows of several.
type groupLinks struct {
	once sync.Once
	all  []*link // The client's first links, and then the groups'. Nil if it was closed before.
}

// withGroups returns the first links and a nil ring if calls do not go by group.
func (g *groupLinks) withGroups(first []*link) ([]*link, *ring) {
	options, known := first[0].lane.options, first[0].lane.route.members
	r := known.ring.Load()
	if r == nil || options.DisableRedirects || options.Ordered {
		return first, nil
	}
	g.once.Do(func() {
		g.all = slices.Clone(first)
		for group := range r.groups {
			l := newLane(known, options)
			l.home = uint32(group + 1)
			g.all = append(g.all, newLink(l))
		}
	})
	if g.all == nil {
		return first, nil
	}
	return g.all, r
}

// close returns all links. None is added afterwards.
func (g *groupLinks) close(first []*link) []*link {
	if g.once.Do(func() {}); g.all == nil {
		return first
	}
	return g.all
}
