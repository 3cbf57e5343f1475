package apexkv

import (
	"encoding/hex"
	"encoding/json"
	"fmt"
	"os"
	"testing"
)

func TestTagPatternsGiveThePointsOfTheCorpus(t *testing.T) {
	var vectors []struct{ Patterns, Key, Tag string }
	if err := json.Unmarshal(must(os.ReadFile("../conformance/tags.json")), &vectors); err != nil {
		t.Fatal(err)
	}
	for _, it := range vectors {
		if newRing(1, it.Patterns).pointOf(it.Key) != wyhash(it.Tag) {
			t.Errorf("%q does not have the tag %q", it.Key, it.Tag)
		}
	}
}

func TestRingFindsTheOwnersOfTheCorpus(t *testing.T) {
	var vectors []map[string]any
	if err := json.Unmarshal(must(os.ReadFile("../conformance/ring.json")), &vectors); err != nil {
		t.Fatal(err)
	}
	for _, groups := range []int{1, 2, 3, 8, 100} {
		r := newRing(groups, "")
		for _, it := range vectors {
			key := string(must(hex.DecodeString(it["key"].(string))))
			hash, owner := fmt.Sprintf("%016x", wyhash(key)), float64(r.ownerOf(r.pointOf(key)))
			if hash != it["wholeHash"] || owner != it[fmt.Sprint("of", groups)] {
				t.Errorf("%q has the hash %s, and owner %v of %d", key, hash, owner, groups)
			}
		}
	}
}

func TestSpreadPrefixesGiveTheGroupsOfTheCorpus(t *testing.T) {
	var vectors []struct {
		Rules, Key string
		Of4        int
	}
	if err := json.Unmarshal(must(os.ReadFile("../conformance/spread.json")), &vectors); err != nil {
		t.Fatal(err)
	}
	for _, it := range vectors {
		r := newRing(4, it.Rules)
		if owner := r.ownerOf(r.pointOf(it.Key)); owner != it.Of4 {
			t.Errorf("%q has the owner %d, not %d", it.Key, owner, it.Of4)
		}
	}
}
