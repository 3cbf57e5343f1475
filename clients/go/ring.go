package apexkv

import (
	"cmp"
	"encoding/binary"
	"math/bits"
	"slices"
	"strings"
)

// Which group owns a key, as every node computes it. clients/conformance/ring.json has examples.

const pointsPerGroup = 150

// homePoint is the point of all keys of the home group, which is owner 0.
const homePoint = 1

const (
	secret0 = 0x2d358dccaa6c78a5
	secret1 = 0x8bb84b93962eacc9
	secret2 = 0x4b33a62ed433d4a3
	secret3 = 0x4d5a2da51de1aa47
)

func mix(left, right uint64) uint64 {
	high, low := bits.Mul64(left, right)
	return high ^ low
}

func half(text string, at int) uint64 {
	return uint64(text[at]) | uint64(text[at+1])<<8 | uint64(text[at+2])<<16 | uint64(text[at+3])<<24
}

func whole(text string, at int) uint64 { return half(text, at) | half(text, at+4)<<32 }

// wyhash is final version 4.2, with seed 0.
func wyhash(text string) uint64 {
	length, seed := len(text), mix(secret0, secret1)
	fold := func(at int, secret, state uint64) uint64 {
		return mix(whole(text, at)^secret, whole(text, at+8)^state)
	}
	var first, second uint64
	switch {
	case length > 16:
		at, other, third := 0, seed, seed
		for ; length-at >= 48; at += 48 {
			seed, other, third = fold(at, secret1, seed), fold(at+16, secret2, other), fold(at+32, secret3, third)
		}
		for seed ^= other ^ third; length-at > 16; at += 16 {
			seed = fold(at, secret1, seed)
		}
		first, second = whole(text, length-16), whole(text, length-8)
	case length >= 4:
		step := length >> 3 << 2
		first, second = half(text, 0)<<32|half(text, step), half(text, length-4)<<32|half(text, length-4-step)
	case length > 0:
		first = uint64(text[0])<<16 | uint64(text[length>>1])<<8 | uint64(text[length-1])
	}
	high, low := bits.Mul64(first^secret1, second^seed)
	return mix(low^secret0^uint64(length), high^secret1)
}

// matchIn returns the length of the pattern's match at the start of head, or -1.
func matchIn(head string, texts []string) int {
	rest, found := strings.CutPrefix(head, texts[0])
	for at := 1; found && at < len(texts); at++ {
		_, rest, found = strings.Cut(rest, texts[at])
	}
	if !found {
		return -1
	}
	return len(head) - len(rest)
}

// pointOf is the hash of a spread key's tag, or else of the whole key.
func (r *ring) pointOf(key string) uint64 {
	spreads := func(prefix string) bool { return strings.HasPrefix(key, prefix) }
	if len(r.prefixes) > 0 && !slices.ContainsFunc(r.prefixes, spreads) {
		return homePoint
	}
	head, _, _ := strings.Cut(key, "{")
	isTag := false
	for _, texts := range r.patterns {
		if end := matchIn(head, texts); end >= 0 {
			head, isTag = head[:end], true
		}
	}
	if isTag {
		return wyhash(head)
	}
	for rest := key; ; {
		_, after, opens := strings.Cut(rest, "{")
		tag, after, closes := strings.Cut(after, "}")
		if !opens || !closes {
			return wyhash(key)
		}
		if rest = after; tag != "" {
			return wyhash(tag)
		}
	}
}

type ringPoint struct {
	place uint64
	owner int
}

type ring struct {
	groups   int
	patterns [][]string  // For each tag pattern, the texts around its stars.
	prefixes []string    // Those of the spread keys. Without any, all keys are spread.
	points   []ringPoint // In the order of their places.
}

// newRing takes the tag patterns, and after a comma the spread prefixes.
func newRing(groups int, rules string) *ring {
	tagPatterns, prefixes, _ := strings.Cut(rules, ",")
	r := &ring{groups: groups, prefixes: strings.Fields(prefixes)}
	for pattern := range strings.FieldsSeq(tagPatterns) {
		r.patterns = append(r.patterns, strings.Split(pattern, "*"))
	}
	for owner := min(len(r.prefixes), 1); owner < groups; owner++ {
		for number := range uint64(pointsPerGroup) {
			name := binary.LittleEndian.AppendUint64(nil, number<<32|uint64(owner))
			r.points = append(r.points, ringPoint{wyhash(string(name)), owner})
		}
	}
	slices.SortStableFunc(r.points, func(left, right ringPoint) int { return cmp.Compare(left.place, right.place) })
	return r
}

// ownerOf returns the owner of the first point at or after this one, from 0.
func (r *ring) ownerOf(point uint64) int {
	if point == homePoint && len(r.prefixes) > 0 {
		return 0
	}
	at, _ := slices.BinarySearchFunc(r.points, point, func(it ringPoint, point uint64) int {
		return cmp.Compare(it.place, point)
	})
	return r.points[at%len(r.points)].owner
}
