package main

import (
	"context"
	"errors"
	"strings"
	"time"

	"go.etcd.io/etcd/clientv3"
)

const connections = 4
const patience = 10 * time.Second

// Connects to the leader alone, or to one follower. The check fails when another member leads. With
// more connections, or with one, etcd is not quicker.
func openClients(all string, toLeader bool) ([]*clientv3.Client, check, error) {
	addresses := strings.Split(all, ",")
	leader, err := findLeader(addresses)
	if err != nil {
		return nil, nil, err
	}
	target := leader
	for _, each := range addresses {
		if !toLeader && each != leader {
			target = each
		}
	}
	clients := make([]*clientv3.Client, connections)
	for number := range clients {
		if clients[number], err = dial(target); err != nil {
			return nil, nil, err
		}
	}
	stillLeads := func() error {
		if leads(leader) {
			return nil
		}
		return errors.New("Error: etcd has another leader")
	}
	return clients, stillLeads, nil
}

func putting(clients []*clientv3.Client) propose {
	return func(client int, command []byte) error {
		key, value := string(command[:8]), string(command[8:])
		_, err := clients[client%connections].Put(context.Background(), key, value)
		return err
	}
}

func dial(address string) (*clientv3.Client, error) {
	return clientv3.New(clientv3.Config{Endpoints: []string{address}, DialTimeout: patience})
}

func findLeader(all []string) (string, error) {
	until := time.Now().Add(patience)
	for time.Now().Before(until) {
		for _, each := range all {
			if leads(each) {
				return each, nil
			}
		}
		time.Sleep(20 * time.Millisecond)
	}
	return "", errors.New("etcd has no leader")
}

func leads(address string) bool {
	client, err := dial(address)
	if err != nil {
		return false
	}
	defer client.Close()
	soon, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	status, err := client.Status(soon, address)
	return err == nil && status.Leader != 0 && status.Leader == status.Header.MemberId
}
