package apexkv

// Ordered reads (docs/internals/protocol/commands.md).

import (
	"context"
	"strconv"
	"strings"
)

const rangeLimitMax = 10_000

// Range is keys in the order of their bytes.
type Range struct {
	// Prefix must start with a prefix of `kv index add`.
	Prefix string
	// These mean >=, >, <= and <, also in reverse. They are whole keys, and all that are set hold.
	From, After, To, Before string
	// Limit is for one page, up to 10,000. A page also ends at 1 MiB. Default: 100.
	Limit                        int
	Reverse, KeysOnly, WithCount bool
}

// Item is a key with its state.
type Item struct {
	Key      string
	Value    []byte // Nil unless the key holds a string and values were asked for.
	Revision uint64
	Type     string // As TYPE names it.
}

// RangePage is one page of a range.
type RangePage struct {
	Items  []Item
	Next   *Range // The rest of the range, or nil.
	Count  int64  // With [Range.WithCount]: the keys within the bounds, whatever the limit.
	Cursor string // The page shows the store at this cursor. A watch can go on after it.
}

// Range reads one page. It fails with NO_INDEX or INDEX_BUILDING unless a complete index covers the prefix.
func (c *Client) Range(ctx context.Context, keys Range) (RangePage, error) {
	if keys.Limit < 0 || keys.Limit > rangeLimitMax {
		return RangePage{}, badArgument("Limit must be from 0 to 10,000, not %d", keys.Limit)
	}
	reply, err := c.ask(ctx, "range", cmdReadCall, keys.words()...)
	if err != nil {
		return RangePage{}, err
	}
	fields, _ := reply.(map[any]any)
	rows, isReadable := fields["keys"].([]any)
	page := RangePage{Count: as[int64](fields["count"])}
	for _, row := range rows {
		if cells := as[[]any](row); len(cells) < 4 {
			isReadable = false
		} else {
			key, kind := string(as[[]byte](cells[0])), string(as[[]byte](cells[3]))
			page.Items = append(page.Items, Item{key, as[[]byte](cells[1]), uint64(as[int64](cells[2])), kind})
		}
	}
	if !isReadable {
		return RangePage{}, notApplied("MALFORMED", "the result cannot be read")
	}
	var revisions []string
	for pairs := as[[]any](fields["revisions"]); len(pairs) >= 2; pairs = pairs[2:] {
		revisions = append(revisions, strconv.FormatInt(as[int64](pairs[1]), 10))
	}
	if page.Cursor = strings.Join(revisions, ","); as[int64](fields["more"]) == 1 && len(rows) > 0 {
		page.Next = keys.behind(page.Items[len(rows)-1].Key)
	}
	return page, nil
}

func (r Range) words() []string {
	words := []string{"RANGE", r.Prefix}
	for _, bound := range [][]string{{"FROM", r.From}, {"AFTER", r.After}, {"TO", r.To}, {"BEFORE", r.Before}} {
		if bound[1] != "" {
			words = append(words, bound...)
		}
	}
	for i, isSet := range []bool{r.Reverse, r.KeysOnly, r.WithCount} {
		if isSet {
			words = append(words, []string{"REV", "KEYSONLY", "WITHCOUNT"}[i])
		}
	}
	if r.Limit > 0 {
		words = append(words, "LIMIT", strconv.Itoa(r.Limit))
	}
	return words
}

func (r Range) behind(last string) *Range {
	switch {
	case r.Reverse:
		r.Before = last
	case last == "": // An empty After is no bound.
		r.From = "\x00"
	default:
		r.After = last
	}
	return &r
}

// as returns the zero value if the reply has another type.
func as[T any](reply any) T {
	value, _ := reply.(T)
	return value
}
