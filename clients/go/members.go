package apexkv

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// A connection in use asks for the members again after this long.
const askEvery = time.Second

const addressesMax = 64

var memberList = []string{"MEMBER", "LIST"}

// members holds the addresses of a client: those it was given, and those that nodes list.
// Its lanes and subscriptions share them.
type members struct {
	mutex               sync.Mutex
	given, main, spares []string
	ring                atomic.Pointer[ring] // Nil until a node has named several groups.
}

func newMembers(given []string) *members { return &members{given: given, main: given} }

// noteGroups keeps the first ring. Nodes forward whatever it sends astray.
func (m *members) noteGroups(groups int, rules string) {
	if groups > 0 && m.ring.Load() == nil {
		m.ring.CompareAndSwap(nil, newRing(groups, rules))
	}
}

// addresses returns lists that never change. A round of attempts tries all of main, and one of
// the spares, since those may be gone or out of reach.
func (m *members) addresses() (main, spares []string) {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	return m.main, m.spares
}

// learn takes the dialled address, and the leaves of its reply to MEMBER LIST.
func (m *members) learn(source string, leaves []string) {
	var listed, active []string
	for i, leaf := range leaves {
		if isAddress(leaf) && len(listed) < addressesMax {
			listed = append(listed, leaf)
			if i+2 < len(leaves) && leaves[i+2] == "active" {
				active = append(active, leaf)
			}
		}
	}
	if len(listed) < 2 { // A lone node may not know its address. Another server could be there.
		return
	}
	m.mutex.Lock()
	defer m.mutex.Unlock()
	// Any other source is removed, or has another name for us. It can only add addresses.
	if slices.Contains(active, source) {
		m.main, m.spares = active, nil
	}
	var spares []string
	for _, one := range slices.Concat(active, m.given, listed, m.spares) {
		if !slices.Contains(m.main, one) && !slices.Contains(spares, one) && len(spares) < 2*addressesMax {
			spares = append(spares, one)
		}
	}
	m.spares = spares
}

// leavesOf returns the strings of a reply that is a list of lists.
func leavesOf(value []byte) (leaves []string) {
	rows, _ := (&respReader{rest: value, asText: true}).reply().([]any)
	for _, row := range rows {
		cells, _ := row.([]any)
		for _, cell := range cells {
			text, _ := cell.(string)
			leaves = append(leaves, text)
		}
	}
	return leaves
}
