// What coxswain is compared with: a member of hashicorp/raft, and a client of etcd. Each says when
// it can take commands; then it takes loads, a line of JSON each, and answers each with one.
package main

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"os"
)

// A command is answered once it is durable on a majority, and applied.
type propose func(client int, command []byte) error

// Runs one load.
type measurement func(load) (result, error)

// Fails if what was measured since the last call was not the leader.
type check func() error

func main() {
	loads := make(chan load)
	go readLoads(loads)
	measure, stillLeads, err := open(os.Args[1:])
	if err != nil {
		fail(err)
	}
	say(map[string]interface{}{"type": "ready"})
	for each := range loads {
		result, err := measure(each)
		if err == nil {
			err = stillLeads()
		}
		if err != nil {
			fail(err)
		}
		say(map[string]interface{}{"type": "measured", "result": result})
	}
}

func open(args []string) (measurement, check, error) {
	switch {
	case len(args) == 4 && args[0] == "hashicorp":
		send, err := openMember(args[1], args[2], args[3])
		// It refuses commands itself when it does not lead.
		return sending(send), func() error { return nil }, err
	case len(args) == 2 && args[0] == "etcd":
		clients, stillLeads, err := openClients(args[1], true)
		return sending(putting(clients)), stillLeads, err
	case len(args) == 3 && args[0] == "etcd-keys":
		clients, stillLeads, err := openClients(args[2], args[1] == "leader")
		return (&keyClient{clients: clients}).measure, stillLeads, err
	}
	return nil, nil, errors.New("usage: hashicorp FOLDER ADDRESS ALL,ADDRESSES | " +
		"etcd ALL,ADDRESSES | etcd-keys leader|follower ALL,ADDRESSES")
}

func sending(send propose) measurement {
	return func(each load) (result, error) { return each.run(send) }
}

// Nobody is left to ask when the input ends: then this process does, whatever it is doing.
func readLoads(loads chan<- load) {
	lines := bufio.NewScanner(os.Stdin)
	for lines.Scan() {
		var next load
		if err := json.Unmarshal(lines.Bytes(), &next); err != nil {
			fail(err)
		}
		loads <- next
	}
	os.Exit(0)
}

func say(message map[string]interface{}) {
	line, err := json.Marshal(message)
	if err != nil {
		fail(err)
	}
	fmt.Println(string(line))
}

func fail(err error) {
	fmt.Fprintln(os.Stderr, err)
	os.Exit(1)
}
