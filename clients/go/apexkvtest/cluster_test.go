package apexkvtest_test

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"os"
	"testing"
	"time"

	"apexkv"
	"apexkv/apexkvtest"
)

func init() { os.Setenv("APEX_KV", cmp.Or(os.Getenv("APEX_KV"), "../../../build/kv")) }

func must[Value any](value Value, err error) Value {
	if err != nil {
		panic(err)
	}
	return value
}

func TestExample(t *testing.T) {
	cluster := apexkvtest.Start(t, apexkvtest.Options{})
	client, ctx := must(apexkv.New(cluster.Address)), context.Background()
	defer client.Close()

	lock := must(client.Lock(ctx, "lock", apexkv.LeaseOptions{TTL: time.Hour}))
	cluster.Advance(time.Hour)
	var failure *apexkv.Error
	if err := lock.Put(ctx, "report", "late"); !errors.As(err, &failure) || failure.Code != "LEASE_LOST" {
		t.Errorf("a write after the lock's end gave %v", err)
	}

	cluster.LoseAnswer()
	must(client.Increment(ctx, "visits", 1))

	cluster.LoseLeader()
	must(client.Transaction(ctx, nil, apexkv.Increment("from", -3), apexkv.Increment("to", 3)))
	values := must(client.GetMany(ctx, "visits", "from", "to"))
	if !maps.Equal(values, map[string]string{"visits": "1", "from": "-3", "to": "3"}) {
		t.Errorf("the keys are %v", values)
	}
}

func TestCountsOnceUnderFaults(t *testing.T) {
	apexkvtest.EachSeed(t, 3, apexkvtest.Options{}, func(t *testing.T, cluster *apexkvtest.Cluster) {
		client := must(apexkv.New(cluster.Address))
		defer client.Close()
		cluster.Refuse(apexkvtest.On("visits"), apexkvtest.Times(2))
		for want := int64(1); want <= 20; want++ {
			if got := must(client.Increment(context.Background(), "visits", 1)); got != want {
				t.Fatalf("increment %d gave %d", want, got)
			}
		}
	})
}
