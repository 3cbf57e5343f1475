// Usage: go run . [HOST:PORT,...]
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"time"

	"apexkv"
)

func main() {
	addresses := "127.0.0.1:7001"
	if len(os.Args) > 1 {
		addresses = os.Args[1]
	}
	if err := run(context.Background(), addresses); err != nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context, addresses string) error {
	client, err := apexkv.New(addresses)
	if err != nil {
		return err
	}
	defer client.Close()

	if err := client.Put("greeting", "hello"); err != nil {
		return err
	}
	greeting, err := client.Get("greeting")
	if err != nil {
		return err
	}
	fmt.Println(greeting)

	// Applied exactly once, even if the leader fails during the call.
	visits, err := client.Increment(ctx, "visits", 1)
	if err != nil {
		return err
	}
	fmt.Println("visits:", visits)

	// A lock that expires after 10 s, and a write that happens only while we hold it.
	revision, err := client.PutIf(ctx, "lock", "me", apexkv.Absent(), 10*time.Second)
	if revision == 0 {
		return err
	}
	held := []apexkv.Check{{Key: "lock", Condition: apexkv.Revision(revision)}}
	done, err := client.Transaction(ctx, held, apexkv.Put("report", "ready"), apexkv.Del("lock"))
	if err != nil {
		return err
	}
	// Succeeded says only that the checks held. Each command has its own result.
	for _, result := range done.Results {
		if result.Err != nil {
			return result.Err
		}
	}
	fmt.Println("written:", done.Succeeded)
	return nil
}
