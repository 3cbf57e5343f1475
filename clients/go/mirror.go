package apexkv

// A local map of one prefix. clients/conformance/README.md has its rules.

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"
)

const (
	mirrorPageKeys = 1000
	syncAfter      = 500 * time.Millisecond
	retryAfter     = 250 * time.Millisecond
)

// Mirror has the strings of one prefix, and a goroutine keeps them current. It is safe for
// concurrent use. Do not change the values that it returns.
type Mirror struct {
	client  *Client
	prefix  string
	watch   *Watch
	cancel  context.CancelFunc
	changed chan struct{}

	draft    map[string]Item // A new listing. It replaces the items once the watch has caught up with it.
	mustList bool
	listedAt time.Time

	mutex   sync.RWMutex // Only the goroutine writes these.
	items   map[string]Item
	freshAt time.Time
	err     error
}

// Mirror returns when it has all keys. The context bounds only this call.
func (c *Client) Mirror(ctx context.Context, prefix string) (*Mirror, error) {
	watch, err := c.Watch(ctx, prefix, WatchOptions{Prefix: true})
	if err != nil {
		return nil, err
	}
	m := &Mirror{client: c.fresh(), prefix: prefix, watch: watch, mustList: true}
	for m.items == nil {
		if err := m.step(ctx); err != nil {
			watch.Close()
			return nil, interrupted(ctx, err)
		}
	}
	life, cancel := context.WithCancel(context.Background())
	m.cancel, m.changed = cancel, make(chan struct{}, 1)
	go m.follow(life)
	return m, nil
}

// Get returns the key's item, and whether there is one.
func (m *Mirror) Get(key string) (Item, bool) {
	m.mutex.RLock()
	defer m.mutex.RUnlock()
	item, found := m.items[key]
	return item, found
}

// Len returns the number of keys.
func (m *Mirror) Len() int {
	m.mutex.RLock()
	defer m.mutex.RUnlock()
	return len(m.items)
}

// Snapshot returns all items of one moment, by their keys.
func (m *Mirror) Snapshot() map[string]Item {
	m.mutex.RLock()
	defer m.mutex.RUnlock()
	return maps.Clone(m.items)
}

// Staleness says how fresh the mirror is: it has every write that was acknowledged more than this
// long ago. That is about a second at most if all is well.
func (m *Mirror) Staleness() time.Duration {
	m.mutex.RLock()
	defer m.mutex.RUnlock()
	return time.Since(m.freshAt)
}

// Err says why the mirror falls behind, once a call has failed. It keeps trying.
func (m *Mirror) Err() error {
	m.mutex.RLock()
	defer m.mutex.RUnlock()
	return m.err
}

// Changed has a value if the mirror has changed since one was last taken. It is closed at the end.
func (m *Mirror) Changed() <-chan struct{} { return m.changed }

// Close ends the mirror, as closing the client does. The keys stay readable. It always returns nil.
func (m *Mirror) Close() error {
	m.cancel()
	return nil
}

func (m *Mirror) follow(life context.Context) {
	defer close(m.changed)
	defer m.watch.Close()
	for life.Err() == nil && !m.client.isClosed() {
		if err := m.step(life); err != nil && life.Err() == nil {
			m.mutex.Lock()
			m.err = err
			m.mutex.Unlock()
			pause(life, retryAfter)
		}
	}
}

func (m *Mirror) step(ctx context.Context) (err error) {
	if m.mustList {
		if m.draft, err = m.list(ctx); err != nil {
			return err
		}
		m.mustList, m.listedAt = false, time.Now()
	}
	if m.draft != nil || time.Since(m.freshAt) >= syncAfter {
		m.watch.feed.sync()
	}
	update, err := m.watch.Receive(ctx)
	// A flush does not name the keys of its group.
	isFlush := func(it Change) bool { return it.Kind == ChangeFlush }
	switch {
	case errors.Is(err, ErrGap) || slices.ContainsFunc(update.Changes, isFlush):
		m.mustList, err = true, nil
	case err != nil:
	case update.asOf.After(m.listedAt):
		m.synced(update.asOf)
	default:
		err = m.apply(ctx, update.Changes)
		m.mustList = err != nil
	}
	return err
}

func (m *Mirror) synced(asOf time.Time) {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	if m.freshAt, m.err = asOf, nil; m.draft != nil {
		m.items, m.draft = m.draft, nil
		m.notify()
	}
}

// apply reads the values that are too large for an event. Then it changes all keys at once.
func (m *Mirror) apply(ctx context.Context, changes []Change) error {
	items := m.draft
	if items == nil {
		items = m.items
	}
	news := map[string]Item{}
	for _, it := range changes {
		if it.Revision >= items[it.Key].Revision {
			news[it.Key] = it.Item
		}
	}
	var large []string
	for key, it := range news {
		if it.Type == "string" && it.Value == nil {
			large = append(large, key)
		}
	}
	if err := m.read(ctx, large, news); err != nil {
		return err
	}
	m.mutex.Lock()
	defer m.mutex.Unlock()
	isChanged := false
	for key, it := range news {
		_, had := items[key]
		isChanged = isChanged || had || it.Value != nil
		if items[key] = it; it.Value == nil {
			delete(items, key)
		}
	}
	if isChanged && m.draft == nil {
		m.notify()
	}
	return nil
}

func (m *Mirror) notify() {
	select {
	case m.changed <- struct{}{}:
	default:
	}
}

func (m *Mirror) list(ctx context.Context) (map[string]Item, error) {
	items := map[string]Item{}
	for rest := (&Range{Prefix: m.prefix, Limit: mirrorPageKeys}); rest != nil; {
		page, err := m.client.Range(ctx, *rest)
		if hasCode(err, "NO_INDEX", "INDEX_BUILDING") {
			return items, m.scan(ctx, items)
		} else if err != nil {
			return nil, err
		}
		var long []string
		for _, it := range page.Items {
			if it.Value != nil {
				items[it.Key] = it
			} else if it.Type == "string" {
				long = append(long, it.Key)
			}
		}
		if err := m.read(ctx, long, items); err != nil {
			return nil, err
		}
		rest = page.Next
	}
	return items, nil
}

func (m *Mirror) scan(ctx context.Context, into map[string]Item) error {
	var keys []string
	for key, err := range m.client.Scan(ctx, m.prefix, "") {
		if keys = append(keys, key); err == nil && len(keys) == mirrorPageKeys {
			keys, err = nil, m.read(ctx, keys, into)
		}
		if err != nil {
			return err
		}
	}
	return m.read(ctx, keys, into)
}

// read leaves out the keys that hold no string.
func (m *Mirror) read(ctx context.Context, keys []string, into map[string]Item) error {
	if len(keys) == 0 {
		return nil
	}
	gets := make([]Command, len(keys))
	for i, key := range keys {
		gets[i] = Get(key)
	}
	for i, result := range m.client.Pipeline(ctx, gets...) {
		if result.Status == StatusValue {
			into[keys[i]] = Item{keys[i], append([]byte{}, result.Value...), result.Revision, "string"}
		} else if result.Err != nil && !hasCode(result.Err, "WRONG_TYPE") {
			return result.Err
		}
	}
	return nil
}
