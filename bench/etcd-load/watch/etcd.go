package main

import (
	"context"
	"errors"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

type etcd struct{ leader, follower string }

func dialEtcd(address string) *clientv3.Client {
	client, err := clientv3.New(clientv3.Config{Endpoints: []string{address}, DialTimeout: time.Minute})
	check(err)
	return client
}

func newEtcd(addresses []string) etcd {
	var found etcd
	for _, address := range addresses {
		client := dialEtcd(address)
		status, err := client.Status(context.Background(), address)
		check(err)
		if status.Leader == status.Header.MemberId {
			found.leader = address
		} else {
			found.follower = address
		}
		check(client.Close())
	}
	if found.leader == "" {
		check(errors.New("etcd has no leader"))
	}
	return found
}

func (e etcd) writer() func(key, value string) {
	client := dialEtcd(e.leader)
	_, err := client.Get(context.Background(), prefix)
	check(err)
	return func(key, value string) {
		_, err := client.Put(context.Background(), key, value)
		check(err)
	}
}

func (e etcd) watch(count int, event func(value []byte)) {
	client := dialEtcd(e.follower)
	for range count {
		responses := client.Watch(context.Background(), prefix, clientv3.WithPrefix(), clientv3.WithCreatedNotify())
		<-responses
		go func() {
			for response := range responses {
				check(response.Err())
				for _, each := range response.Events {
					event(each.Kv.Value)
				}
			}
		}()
	}
}
