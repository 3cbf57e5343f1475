// login URL AUTHORITY KEY logs in with go-redis, increments KEY, and prints the result or the error.
package main

import (
	"context"
	"crypto/x509"
	"fmt"
	"log"
	"os"
	"time"

	"github.com/redis/go-redis/v9"
)

func main() {
	options, err := redis.ParseURL(os.Args[1])
	if err != nil {
		log.Fatal(err)
	}
	authority, err := os.ReadFile(os.Args[2])
	if err != nil {
		log.Fatal(err)
	}
	options.TLSConfig.RootCAs = x509.NewCertPool()
	options.TLSConfig.RootCAs.AppendCertsFromPEM(authority)
	options.DialTimeout, options.ReadTimeout = 2*time.Minute, 2*time.Minute
	if count, err := redis.NewClient(options).Incr(context.Background(), os.Args[3]).Result(); err != nil {
		fmt.Println(err)
	} else {
		fmt.Println(count)
	}
}
