package apexkv

import "slices"

// One address may stand for several nodes.
const rejectionsMin = 3

var (
	rejectionsByNodes = []string{"AUTH_REQUIRED", "AUTH_FAILED", "TLS_REQUIRED", "TLS_FAILED", "FEATURE_LEVEL_TOO_LOW", "WATCH_DISABLED", "PROTECTED_MODE"}
	rejectionsByFiles = []string{"BAD_CERTIFICATE", "BAD_ARGUMENT"}
)

// rejections decides when to stop asking nodes that reject the client's login or TLS.
// During a rotation one node may reject what the others accept.
type rejections struct {
	addresses     []string
	latest        *Error // Until a connection opens, or its node fails otherwise.
	latestAddress string
	failed        map[string]bool // For each address that failed: whether it was by a rejection.
	count         int
	wasOpen       bool
	accepted      bool // A connection has opened since the last failure.
}

func newRejections(addresses []string) rejections {
	return rejections{addresses: addresses, failed: map[string]bool{}}
}

func (r *rejections) opened() { r.latest, r.wasOpen, r.accepted = nil, true, true }

// clear starts a new round.
func (r *rejections) clear() {
	clear(r.failed)
	r.count = 0
}

// note records why a node did not serve, and reports whether to give up with latest.
func (r *rejections) note(address string, cause *Error) bool {
	byNode := cause != nil && slices.Contains(rejectionsByNodes, cause.Code)
	byFile := cause != nil && slices.Contains(rejectionsByFiles, cause.Code)
	if byNode || byFile {
		r.latest, r.latestAddress = cause, address
	} else if address == r.latestAddress {
		r.latest = nil
	}
	if r.accepted && !byNode {
		r.clear()
	}
	r.accepted = false
	// Files that worked before are probably being replaced.
	if r.failed[address] = byNode || byFile && !r.wasOpen; !r.failed[address] {
		return false
	}
	r.count++
	rejecting := 0
	for _, one := range r.addresses {
		if rejected, tried := r.failed[one]; !tried {
			return false
		} else if rejected {
			rejecting++
		}
	}
	if r.count < rejectionsMin || 2*rejecting <= len(r.addresses) {
		return false
	}
	r.clear()
	return true
}
