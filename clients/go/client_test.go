package apexkv

// Against a real node: what the corpus cannot reach through the driver.

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

// startNode returns the address of a node. It exits if one of its ports is taken; then we try others.
func startNode(t *testing.T) string {
	for range 10 {
		port := fmt.Sprint(10_000 + rand.N(7_000))
		node := exec.Command("../../build/kv", "serve", "--port", port, "--wal-dir", t.TempDir())
		log := must(node.StdoutPipe())
		if err := node.Start(); err != nil {
			t.Fatalf("%v: run `npm ci` in the repository", err)
		}
		t.Cleanup(func() { _, _ = node.Process.Kill(), node.Wait() })
		for lines := bufio.NewScanner(log); lines.Scan(); {
			if strings.Contains(lines.Text(), `"node.cluster"`) {
				go io.Copy(io.Discard, log)
				return "127.0.0.1:" + port
			}
		}
	}
	t.Fatal("no node started")
	return ""
}

func TestClient(t *testing.T) {
	addresses := []string{startNode(t)}
	for name, test := range map[string]func(*testing.T, context.Context, *Client){
		"every command runs in a transaction":    testCommands,
		"goroutines share a client":              testGoroutines,
		"it reads while it writes":               testLargeValues,
		"an ended context sends nothing":         testEndedContext,
		"an expiry of zero is refused":           testZeroExpiry,
		"a subscription outlives a context":      testSubscription,
		"a lease and a mirror outlive a context": testLeaseAndMirror,
		"Call returns text":                      testCallText,
	} {
		t.Run(name, func(t *testing.T) {
			client := must(NewWithOptions(addresses, Options{
				Timeout: 2 * time.Minute, ConnectTimeout: time.Minute, StallTimeout: time.Minute, PoolSize: 3,
				OnEvent: func(Event) { panic("a broken hook breaks no call") },
			}))
			defer client.Close()
			must(client.Do(context.Background(), Flush()).OK())
			test(t, context.Background(), client)
		})
	}
}

func TestNoPasswordShows(t *testing.T) {
	options := Options{User: "app", Password: "hunter2"}
	client := must(NewWithOptions([]string{"a:1"}, options))
	shown := fmt.Sprintf("%v %+v %#v %s %+v %s", options, &options, options, options.Password, client, must(json.Marshal(options.Password)))
	if strings.Contains(shown, "hunter2") {
		t.Error(shown)
	}
}

func testLeaseAndMirror(t *testing.T, ctx context.Context, client *Client) {
	brief, cancel := context.WithCancel(ctx)
	lease := must(client.Stale().Lock(brief, "lock", LeaseOptions{TTL: time.Hour}))
	mirror := must(client.Stale().Mirror(brief, "a/"))
	waited := make(chan error)
	go func() {
		_, err := client.Lock(brief, "lock", LeaseOptions{})
		waited <- err
	}()
	must(client.Holder(ctx, "lock"))
	if cancel(); !errors.Is(<-waited, context.Canceled) {
		t.Error("the waiter did not end with its context")
	}
	must(0, lease.Attach(ctx, "a/b", ""))
	if <-mirror.Changed(); mirror.Len() != 1 || !must(lease.Release()) {
		t.Error(mirror.Snapshot(), context.Cause(lease.Context()))
	}
	if <-mirror.Changed(); mirror.Len() != 0 || !hasCode(context.Cause(lease.Context()), "LEASE_LOST") {
		t.Error(mirror.Snapshot(), context.Cause(lease.Context()))
	}
	mirror.Close()
	for range mirror.Changed() {
	}
}

func testSubscription(t *testing.T, ctx context.Context, client *Client) {
	brief, cancel := context.WithCancel(ctx)
	subscription := must(client.Subscribe(brief, Topics{Channels: []string{"c"}}))
	cancel()
	if _, err := subscription.Receive(brief); !errors.Is(err, context.Canceled) {
		t.Error(err)
	}
	must(client.Publish(ctx, "c", "one"))
	if got := must(subscription.Receive(ctx)); got != (Message{Channel: "c", Data: "one"}) {
		t.Error(got)
	}
	go subscription.Close()
	if _, err := subscription.Receive(ctx); !errors.Is(err, ErrNotApplied) {
		t.Error(err)
	}
}

func testCallText(t *testing.T, ctx context.Context, client *Client) {
	must(client.Call(ctx, "SET", "a", "é"))
	if got := must(client.Call(ctx, "MGET", "a", "none")); !slices.Equal(got.([]any), []any{"é", nil}) {
		t.Errorf("MGET gave %v", got)
	}
	must(client.Call(ctx, "SET", "a", "\xff"))
	if _, err := client.Call(ctx, "GET", "a"); !errors.Is(err, ErrNotApplied) {
		t.Errorf("GET of bytes gave %v", err)
	}
	if _, err := client.Call(ctx, "GETDEL", "a"); !errors.Is(err, ErrResultLost) {
		t.Errorf("GETDEL of bytes gave %v", err)
	}
}

func testCommands(t *testing.T, ctx context.Context, client *Client) {
	later := time.Unix(4_000_000_000, 0)
	var commands []Command
	var want, got []any
	expect := func(command Command, result any) { commands, want = append(commands, command), append(want, result) }
	expect(PutUntil("a", "hello", later), StatusOK)
	expect(PutKeepTTL("a", "jello"), StatusOK)
	expect(ExpireTime("a"), "4000000000000")
	expect(ExpireAt("a", later.Add(-time.Second)).Only(IfLater), StatusConditionFailed)
	expect(Expire("a", 5*time.Second).Only(IfExpiry|IfEarlier), StatusOK)
	expect(TTL("a"), "5000")
	expect(Persist("a"), StatusOK)
	expect(SetRange("a", 1, "o"), "5")
	expect(Append("a", "!"), "6")
	expect(GetRange("a", 1, -2), "ollo")
	expect(Copy("a", "b"), StatusOK)
	expect(Rename("a", "b").Only(IfNew), StatusConditionFailed)
	expect(Del("a").If(Differs("x")), StatusOK)
	expect(RandomKey(), "b")
	expect(Check{"a", Present()}.OrSkip(1), StatusConditionFailed)
	expect(Flush(), StatusSkipped)
	expect(Length("b"), "6")
	expect(IncrementFloat("f", 1e-7), "0.0000001")
	expect(Count(), "2")
	for _, result := range must(client.Transaction(ctx, nil, commands...)).Results {
		switch result.Status {
		case StatusValue:
			got = append(got, string(result.Value))
		case StatusFailed:
			got = append(got, result.Err.(*Error).Code)
		default:
			got = append(got, result.Status)
		}
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func testGoroutines(t *testing.T, ctx context.Context, client *Client) {
	var group sync.WaitGroup
	for i := range 400 {
		group.Go(func() {
			must(client.Increment(ctx, fmt.Sprint(i%4), 1))
		})
	}
	group.Wait()
	if sums := fmt.Sprint(must(client.GetMany(ctx, "0", "1", "2", "3", "4"))); sums != "map[0:100 1:100 2:100 3:100]" {
		t.Error(sums)
	}
}

// A node stops reading from a client that has 4 MiB of replies to fetch.
func testLargeValues(t *testing.T, ctx context.Context, client *Client) {
	value := strings.Repeat("ab", 1<<20)
	for i, result := range client.Pipeline(ctx, slices.Repeat([]Command{Put("big", value), Get("big")}, 8)...) {
		if result.Err != nil || i%2 == 1 && string(result.Value) != value {
			t.Errorf("command %d: %d bytes, %v", i, len(result.Value), result.Err)
		}
	}
}

func testEndedContext(t *testing.T, ctx context.Context, client *Client) {
	must(client.Del("k"))
	ended, cancel := context.WithCancel(ctx)
	cancel()
	err := client.PutContext(ended, "k", "v")
	if !errors.Is(err, ErrNotApplied) || !errors.Is(err, context.Canceled) || errors.Is(err, ErrUnknownOutcome) {
		t.Error(err)
	}
	if _, err := client.Get("k"); !errors.Is(err, ErrNotFound) {
		t.Error(err)
	}
}

func testZeroExpiry(t *testing.T, ctx context.Context, client *Client) {
	commands := []Command{PutTTL("k", "v", 0), PutTTL("k", "v", -1), PutUntil("k", "v", time.Time{}), Expire("k", 0)}
	for i, result := range client.Pipeline(ctx, commands...) {
		if err := new(Error); !errors.As(result.Err, &err) || err.Code != "BAD_ARGUMENT" {
			t.Errorf("command %d: %v", i, result.Err)
		}
	}
}
