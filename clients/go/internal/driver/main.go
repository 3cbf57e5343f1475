// The driver of clients/conformance/README.md.
package main

import (
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"maps"
	"math"
	"math/big"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"apexkv"
)

type object = map[string]any

// data is a key or a value, which is hex in JSON.
type data string

func (d *data) UnmarshalText(text []byte) error {
	decoded, err := hex.DecodeString(string(text))
	*d = data(decoded)
	return err
}

// line has the fields of all operations, commands and conditions.
type line struct {
	IfUnchanged                   bool
	ID, Target                    int
	Op, Client, Is, Source        string
	Addresses, Channels, Patterns []string
	Options                       options
	Key, Value, Pattern           data
	Expected, Prefix              *data
	Cursor                        string
	Values                        *bool
	WaitMs                        *time.Duration
	Range                         keyRange
	Keys, Words                   []data
	By                            json.Number
	Stale, ReadOnly               bool
	TimeoutMs                     time.Duration
	TTLMs                         *time.Duration
	Revision                      uint64
	Condition                     *line
	Calls, Conditions, Commands   []line
}

type options struct {
	TimeoutMs, ConnectTimeoutMs, StallTimeoutMs, BackoffMinMs, BackoffMaxMs time.Duration
	Attempts, PoolSize, PendingMax, DB                                      int
	Sessions, Redirects, Environment                                        *bool
	User, Password, PasswordFile                                            string
	TLS                                                                     json.RawMessage
	Ordered                                                                 bool
}

const ms = time.Millisecond

var (
	mutex         sync.Mutex
	clients       = map[string]*apexkv.Client{}
	events        = map[string][]object{}
	cancels       sync.Map
	subscriptions sync.Map
)

func main() {
	input, output := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout)
	for input.More() {
		var l line
		if err := input.Decode(&l); err != nil {
			log.Fatal(err)
		}
		ctx, cancel := context.WithCancel(context.Background())
		cancels.Store(l.ID, cancel)
		go func() {
			reply := outcome(perform(ctx, l))
			reply["id"] = l.ID
			cancels.Delete(l.ID)
			mutex.Lock()
			defer mutex.Unlock()
			if err := output.Encode(reply); err != nil {
				log.Fatal(err)
			}
		}()
	}
}

func outcome(result any, err error) object {
	var failure *apexkv.Error
	switch {
	case err == nil:
		return object{"result": result}
	case errors.Is(err, apexkv.ErrNotFound):
		return object{"result": nil}
	case !errors.As(err, &failure):
		log.Fatal(err)
	}
	name := "applied"
	if errors.Is(err, apexkv.ErrNotApplied) {
		name = "not-applied"
	} else if errors.Is(err, apexkv.ErrUnknownOutcome) {
		name = "unknown"
	}
	return object{"error": object{"code": failure.Code, "outcome": name, "message": failure.Message}}
}

func open(l line) error {
	o := l.Options
	var tls *apexkv.TLS
	if len(o.TLS) > 0 && string(o.TLS) != "false" {
		tls = &apexkv.TLS{}
		_ = json.Unmarshal(o.TLS, tls) // True leaves it empty.
	}
	client, err := apexkv.NewWithOptions(l.Addresses, apexkv.Options{
		TLS: tls, DisableTLS: string(o.TLS) == "false", IgnoreEnvironment: o.Environment != nil && !*o.Environment,
		User: o.User, Password: apexkv.Secret(o.Password), PasswordFile: o.PasswordFile,
		Timeout: o.TimeoutMs * ms, ConnectTimeout: o.ConnectTimeoutMs * ms, StallTimeout: o.StallTimeoutMs * ms,
		BackoffMin: o.BackoffMinMs * ms, BackoffMax: o.BackoffMaxMs * ms,
		Attempts: o.Attempts, PoolSize: o.PoolSize, PendingMax: o.PendingMax, Ordered: o.Ordered, DB: o.DB,
		DisableSessions:  o.Sessions != nil && !*o.Sessions,
		DisableRedirects: o.Redirects != nil && !*o.Redirects,
		OnEvent:          func(event apexkv.Event) { record(l.Client, event) },
	})
	mutex.Lock()
	defer mutex.Unlock()
	clients[l.Client], events[l.Client] = client, []object{}
	return err
}

func record(client string, event apexkv.Event) {
	entry := object{"kind": event.Kind}
	if event.Address != "" {
		entry["address"] = event.Address
	}
	if event.Code != "" {
		entry["code"] = event.Code
	}
	if event.Kind == apexkv.EventCall {
		entry["attempts"] = event.Attempts
	}
	mutex.Lock()
	defer mutex.Unlock()
	events[client] = append(events[client], entry)
}

func perform(ctx context.Context, l line) (any, error) {
	mutex.Lock()
	client, seen := clients[l.Client], events[l.Client]
	mutex.Unlock()
	switch l.Op {
	case "open":
		return nil, open(l)
	case "events":
		return seen, nil
	case "close":
		return nil, client.Close()
	case "cancel":
		if cancel, found := cancels.Load(l.Target); found {
			cancel.(context.CancelFunc)()
		}
		return true, nil
	}
	if l.TimeoutMs != 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, l.TimeoutMs*ms)
		defer cancel()
	}
	if l.Stale {
		client = client.Stale()
	}
	return call(ctx, client, l)
}

func call(ctx context.Context, client *apexkv.Client, l line) (any, error) {
	key, value := string(l.Key), string(l.Value)
	var ttl time.Duration
	if l.TTLMs != nil {
		ttl = *l.TTLMs * ms
	}
	switch l.Op {
	case "get":
		return client.GetContext(ctx, key)
	case "getBytes":
		bytes, err := client.GetBytes(ctx, key)
		return hex.EncodeToString(bytes), err
	case "getEntry":
		entry, err := client.GetEntry(ctx, key)
		return object{"value": hex.EncodeToString(entry.Value), "revision": entry.Revision}, err
	case "put":
		if l.TTLMs != nil {
			return nil, client.PutTTL(ctx, key, value, ttl)
		}
		return nil, client.PutContext(ctx, key, value)
	case "putIf":
		revision, err := client.PutIf(ctx, key, value, l.Condition.condition(), ttl)
		if revision == 0 {
			return nil, err
		}
		return revision, nil
	case "delete":
		return client.DelContext(ctx, key)
	case "deleteIf":
		return client.DelIf(ctx, key, l.Condition.condition())
	case "compareAndSwap":
		return client.CompareAndSwap(ctx, key, (*string)(l.Expected), value)
	case "increment":
		sum, err := client.Increment(ctx, key, must(l.By.Int64()))
		return strconv.FormatInt(sum, 10), err
	case "incrementFloat":
		return client.IncrementFloat(ctx, key, must(l.By.Float64()))
	case "append":
		return client.Append(ctx, key, value)
	case "expire":
		return client.Expire(ctx, key, ttl)
	case "persist":
		return client.Persist(ctx, key)
	case "ttl":
		left, err := client.TTL(ctx, key)
		if left == apexkv.Forever {
			return -1, err
		}
		return left.Milliseconds(), err
	case "count":
		return client.Count(ctx)
	case "ping":
		return nil, client.Ping(ctx)
	case "metrics":
		return client.Metrics(ctx)
	case "call":
		reply, err := client.CallBytes(ctx, texts(l.Words)...)
		return describe(reply), err
	case "eval":
		script := apexkv.NewScript(l.Source)
		if l.ReadOnly {
			script = script.ReadOnly()
		}
		reply, err := client.EvalBytes(ctx, script, texts(l.Keys), texts(l.Words)...)
		return describe(reply), err
	case "publish":
		return client.Publish(ctx, key, value)
	case "subscribe":
		subscription, err := client.Subscribe(ctx, apexkv.Topics{Channels: l.Channels, Patterns: l.Patterns})
		subscriptions.Store(l.Client, subscription)
		return nil, err
	case "receive":
		return receive(ctx, l.subscription())
	case "unsubscribe":
		return nil, l.subscription().Close()
	case "getMany":
		return getMany(ctx, client, l)
	case "scan":
		return scan(ctx, client, l)
	case "pipeline":
		return pipeline(ctx, client, l), nil
	case "unchanged":
		checks, err := client.Unchanged(ctx, texts(l.Keys)...)
		unchanged.Store(client, checks)
		return nil, err
	case "transaction":
		return transaction(ctx, client, l)
	}
	return follow(ctx, client, l)
}

func (l line) prefix() string {
	if l.Prefix == nil {
		return ""
	}
	return string(*l.Prefix)
}

func (l line) subscription() *apexkv.Subscription {
	found, _ := subscriptions.Load(l.Client)
	return found.(*apexkv.Subscription)
}

func receive(ctx context.Context, subscription *apexkv.Subscription) (any, error) {
	it, err := subscription.Receive(ctx)
	if errors.Is(err, apexkv.ErrGap) {
		return "gap", nil
	}
	message := object{"channel": it.Channel, "pattern": nil, "data": hex.EncodeToString([]byte(it.Data))}
	if it.Pattern != "" {
		message["pattern"] = it.Pattern
	}
	return message, err
}

func texts(list []data) []string { return each(list, func(it data) string { return string(it) }) }

func describe(reply any) any {
	switch it := reply.(type) {
	case []byte:
		return object{"bytes": hex.EncodeToString(it)}
	case int64, *big.Int:
		return object{"integer": fmt.Sprint(it)}
	case float64:
		if math.IsInf(it, 0) || math.IsNaN(it) {
			return object{"double": strings.ToLower(strings.TrimPrefix(fmt.Sprint(it), "+"))}
		}
	case *apexkv.Error:
		return object{"error": it.Message}
	case []any:
		return each(it, describe)
	case apexkv.Set:
		return object{"set": each(it, describe)}
	case map[any]any:
		keys := slices.SortedFunc(maps.Keys(it), func(a, b any) int { return strings.Compare(a.(string), b.(string)) })
		return object{"map": each(keys, func(key any) any { return describe([]any{[]byte(key.(string)), it[key]}) })}
	}
	return reply
}

func getMany(ctx context.Context, client *apexkv.Client, l line) (any, error) {
	keys := texts(l.Keys)
	values, err := client.GetMany(ctx, keys...)
	return each(keys, func(key string) any {
		if value, found := values[key]; found {
			return value
		}
		return nil
	}), err
}

func scan(ctx context.Context, client *apexkv.Client, l line) (any, error) {
	keys := []string{}
	for key, err := range client.Scan(ctx, l.prefix(), string(l.Pattern)) {
		if err != nil {
			return nil, err
		}
		keys = append(keys, hex.EncodeToString([]byte(key)))
	}
	return keys, nil
}

func pipeline(ctx context.Context, client *apexkv.Client, l line) []object {
	outcomes := make([]object, len(l.Calls))
	for i, result := range client.Pipeline(ctx, each(l.Calls, line.command)...) {
		if l.Calls[i].Op == "delete" {
			outcomes[i] = outcome(result.OK())
		} else {
			outcomes[i] = outcome(result.Text())
		}
	}
	return outcomes
}

// unchanged has each client's checks from its last call of Unchanged.
var unchanged sync.Map

func transaction(ctx context.Context, client *apexkv.Client, l line) (any, error) {
	checks := each(l.Conditions, func(it line) apexkv.Check {
		return apexkv.Check{Key: string(it.Key), Condition: it.condition()}
	})
	if kept, ok := unchanged.Load(client); ok && l.IfUnchanged {
		checks = append(checks, kept.([]apexkv.Check)...)
	}
	done, err := client.Transaction(ctx, checks, each(l.Commands, line.command)...)
	values := each(done.Results, func(result apexkv.Result) any {
		if result.Status != apexkv.StatusValue {
			return nil
		}
		return hex.EncodeToString(result.Value)
	})
	return object{"succeeded": done.Succeeded, "values": values}, err
}

func (l line) condition() apexkv.Condition {
	return map[string]apexkv.Condition{
		"absent":   apexkv.Absent(),
		"present":  apexkv.Present(),
		"value":    apexkv.Equals(string(l.Value)),
		"revision": apexkv.Revision(l.Revision),
	}[l.Is]
}

func (l line) command() apexkv.Command {
	switch key := string(l.Key); {
	case l.Op == "get":
		return apexkv.Get(key)
	case l.Op == "delete":
		return apexkv.Del(key)
	case l.Op == "increment":
		return apexkv.Increment(key, must(l.By.Int64()))
	case l.TTLMs != nil:
		return apexkv.PutTTL(key, string(l.Value), *l.TTLMs*ms)
	default:
		return apexkv.Put(key, string(l.Value))
	}
}

func each[A, B any](list []A, convert func(A) B) []B {
	converted := make([]B, len(list))
	for i, element := range list {
		converted[i] = convert(element)
	}
	return converted
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}
