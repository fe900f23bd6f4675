package main

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"

	"go.etcd.io/etcd/clientv3"
)

// The loads of ../keys/workload.ts, with the same keys in the same order. Values have the same
// length, but this client neither encodes nor decodes JSON.
type keyClient struct {
	clients []*clientv3.Client
	// For each key, the revision of this process's last write.
	revisions []int64
	calls     int64
}

const step = 611953

func (k *keyClient) measure(l load) (result, error) {
	if len(k.revisions) < l.Keys {
		k.revisions = make([]int64, l.Keys)
	}
	value := strings.Repeat("x", l.ValueBytes)
	if l.Operation == "fill" {
		return result{Answered: l.Keys}, k.fill(l, value)
	}
	return l.run(func(client int, _ []byte) error {
		n := keyNumber(int(atomic.AddInt64(&k.calls, 1)-1), l.Keys)
		return k.act(k.clients[client%connections], l.Operation, n, value)
	})
}

func (k *keyClient) act(client *clientv3.Client, operation string, n int, value string) error {
	key, ctx := keyName(n), context.Background()
	switch operation {
	case "get":
		got, err := client.Get(ctx, key)
		if err == nil && len(got.Kvs) != 1 {
			return fmt.Errorf("Error: %s is missing", key)
		}
		return err
	case "set":
		put, err := client.Put(ctx, key, value)
		if err == nil {
			k.revisions[n] = put.Header.Revision
		}
		return err
	}
	unchanged := clientv3.Compare(clientv3.ModRevision(key), "=", k.revisions[n])
	txn, err := client.Txn(ctx).If(unchanged).Then(clientv3.OpPut(key, value)).Commit()
	if err != nil {
		return err
	}
	if !txn.Succeeded {
		return fmt.Errorf("Error: %s has changed", key)
	}
	k.revisions[n] = txn.Header.Revision
	return nil
}

func (k *keyClient) fill(l load, value string) error {
	var next int64
	ends := make(chan error)
	for client := 0; client < l.Clients; client++ {
		go func(client *clientv3.Client) {
			var err error
			for err == nil {
				first := int(atomic.AddInt64(&next, int64(l.FillWrites))) - l.FillWrites
				if first >= l.Keys {
					break
				}
				err = k.putSome(client, first, l, value)
			}
			ends <- err
		}(k.clients[client%connections])
	}
	for client := 0; client < l.Clients; client++ {
		if err := <-ends; err != nil {
			return err
		}
	}
	return nil
}

func (k *keyClient) putSome(client *clientv3.Client, first int, l load, value string) error {
	keys := l.Keys
	if l.FillWrites == 1 {
		return k.act(client, "set", keyNumber(first, keys), value)
	}
	var puts []clientv3.Op
	for call := first; call < first+l.FillWrites && call < keys; call++ {
		puts = append(puts, clientv3.OpPut(keyName(keyNumber(call, keys)), value))
	}
	txn, err := client.Txn(context.Background()).Then(puts...).Commit()
	if err != nil {
		return err
	}
	for at := range puts {
		k.revisions[keyNumber(first+at, keys)] = txn.Header.Revision
	}
	return nil
}

func keyNumber(call, keys int) int {
	return call % keys * step % keys
}

func keyName(n int) string {
	switch {
	case n%100 == 99:
		return fmt.Sprintf("app/städte/%d/größe", n)
	case n%4 == 0:
		return fmt.Sprintf("app/u/%d", n)
	case n%4 == 1:
		return fmt.Sprintf("app/service/%d/address", n)
	case n%4 == 2:
		return fmt.Sprintf("app/tenants/tenant-%d/devices/%d/configuration/current/settings", n%97, n)
	}
	return fmt.Sprintf("app/sessions/%d-%d", n*2654435761%(1<<32), n)
}
