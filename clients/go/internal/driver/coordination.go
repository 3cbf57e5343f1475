package main

// The ops on watches, mirrors, ranges and leases.

import (
	"context"
	"encoding/hex"
	"errors"
	"iter"
	"sync"

	"apexkv"
)

type keyRange struct {
	Prefix, From, After, To, Before data
	Limit                           int
	Reverse, KeysOnly, WithCount    bool
}

// These have one value for each client.
var watches, mirrors, leases, observers sync.Map

func kept[T any](in *sync.Map, l line) T {
	found, _ := in.Load(l.Client)
	it, _ := found.(T)
	return it
}

func hexed[T string | []byte](bytes T) string { return hex.EncodeToString([]byte(bytes)) }

func itemOf(it apexkv.Item) object {
	item := object{"key": hexed(it.Key), "value": nil, "revision": it.Revision, "type": nil}
	if it.Value != nil {
		item["value"] = hexed(it.Value)
	}
	if it.Type != "" {
		item["type"] = it.Type
	}
	return item
}

func holderOf(it apexkv.Holder, err error) (any, error) {
	if it.Token == 0 {
		return nil, err
	}
	return object{"token": it.Token, "value": hexed(it.Value)}, err
}

func follow(ctx context.Context, client *apexkv.Client, l line) (any, error) {
	watch, mirror := kept[*apexkv.Watch](&watches, l), kept[*apexkv.Mirror](&mirrors, l)
	switch l.Op {
	case "watch":
		options := apexkv.WatchOptions{Prefix: l.Prefix != nil, After: l.Cursor, NoValues: l.Values != nil && !*l.Values}
		watch, err := client.Watch(ctx, string(l.Key)+l.prefix(), options)
		watches.Store(l.Client, watch)
		return nil, err
	case "update":
		return update(ctx, watch)
	case "unwatch":
		return nil, watch.Close()
	case "mirror":
		mirror, err := client.Mirror(ctx, l.prefix())
		mirrors.Store(l.Client, mirror)
		return nil, err
	case "mirrored":
		return mirrored(mirror), nil
	case "mirrorGet":
		if it, found := mirror.Get(string(l.Key)); found {
			return object{"value": hexed(it.Value), "revision": it.Revision}, nil
		}
		return nil, nil
	case "changed":
		_, isOpen := <-mirror.Changed()
		return isOpen, nil
	case "unmirror":
		return nil, mirror.Close()
	case "range":
		return pages(ctx, client, l.Range)
	}
	return hold(ctx, client, l)
}

func update(ctx context.Context, watch *apexkv.Watch) (any, error) {
	it, err := watch.Receive(ctx)
	if errors.Is(err, apexkv.ErrGap) {
		return "gap", nil
	}
	return object{"cursor": it.Cursor, "changes": each(it.Changes, func(change apexkv.Change) object {
		item := itemOf(change.Item)
		item["kind"] = change.Kind
		return item
	})}, err
}

func mirrored(mirror *apexkv.Mirror) object {
	entries := object{}
	result := object{"entries": entries, "staleMs": mirror.Staleness().Seconds() * 1000, "error": nil}
	for key, it := range mirror.Snapshot() {
		entries[hexed(key)] = hexed(it.Value)
	}
	if failure := new(apexkv.Error); errors.As(mirror.Err(), &failure) {
		result["error"] = failure.Code
	}
	return result
}

func pages(ctx context.Context, client *apexkv.Client, r keyRange) (all []object, err error) {
	page := apexkv.RangePage{Next: &apexkv.Range{
		Prefix: string(r.Prefix), From: string(r.From), After: string(r.After), To: string(r.To), Before: string(r.Before),
		Limit: r.Limit, Reverse: r.Reverse, KeysOnly: r.KeysOnly, WithCount: r.WithCount,
	}}
	for page.Next != nil && err == nil {
		page, err = client.Range(ctx, *page.Next)
		all = append(all, object{"items": each(page.Items, itemOf), "count": nil, "cursor": page.Cursor})
		if r.WithCount {
			all[len(all)-1]["count"] = page.Count
		}
	}
	return all, err
}

func hold(ctx context.Context, client *apexkv.Client, l line) (any, error) {
	key, value, lease := string(l.Key), string(l.Value), kept[*apexkv.Lease](&leases, l)
	switch l.Op {
	case "lock", "lease":
		return acquire(ctx, client, l)
	case "held":
		return lease.Held(), nil
	case "regained":
		return lease.Regained(ctx), nil
	case "ended":
		trust := lease.Context()
		<-trust.Done()
		return nil, context.Cause(trust)
	case "release":
		return lease.Release()
	case "guardedPut":
		return nil, lease.Put(ctx, key, value)
	case "attach":
		return nil, lease.Attach(ctx, key, value)
	case "setValue":
		return nil, lease.SetValue(ctx, value)
	case "guardedCall":
		reply, err := lease.CallBytes(ctx, texts(l.Words)...)
		return describe(reply), err
	case "guardedAll":
		replies, err := lease.CallAll(ctx, each(l.Calls, func(it line) []string { return texts(it.Words) })...)
		return describe(replies), err
	case "holder":
		return holderOf(client.Holder(ctx, key))
	case "observe":
		next := kept[func() (apexkv.Holder, error, bool)](&observers, l)
		if next == nil {
			next, _ = iter.Pull2(client.Observe(context.Background(), key))
			observers.Store(l.Client, next)
		}
		holder, err, _ := next()
		return holderOf(holder, err)
	}
	return nil, errors.New("unknown op " + l.Op)
}

func acquire(ctx context.Context, client *apexkv.Client, l line) (any, error) {
	options := apexkv.LeaseOptions{Value: string(l.Value)}
	if l.TTLMs != nil {
		options.TTL = *l.TTLMs * ms
	}
	get, name := client.Lock, string(l.Key)
	if l.Op == "lease" {
		get, name = client.Lease, l.prefix()
	} else if l.WaitMs != nil && *l.WaitMs == 0 {
		get = client.TryLock
	} else if l.WaitMs != nil {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, *l.WaitMs*ms)
		defer cancel()
	}
	lease, err := get(ctx, name, options)
	if errors.Is(err, apexkv.ErrLocked) || l.WaitMs != nil && errors.Is(err, context.DeadlineExceeded) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	if leases.Store(l.Client, lease); l.Op == "lease" {
		return lease.Name(), nil
	}
	return lease.Token(), nil
}
