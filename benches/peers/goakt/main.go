// Command goakt-peer runs akt's benchmark workloads on GoAkt.
//
//	goakt-peer list
//	goakt-peer WORKLOAD MILLISECONDS ACTORS
//
// The second form prints the results as a JSON object. README.md explains the configuration.
package main

import (
	"encoding/json"
	"fmt"
	"log"
	"os"
	"strconv"
	"time"
)

func main() {
	// Errors in any goroutine end the process through log.Fatal.
	log.SetFlags(0)
	arguments := os.Args[1:]
	switch len(arguments) {
	case 1:
		if arguments[0] != "list" {
			usage()
		}
		for _, workload := range workloads {
			fmt.Println(workload.name)
		}
	case 3:
		run := find(arguments[0])
		wanted := time.Duration(positive(arguments[1])) * time.Millisecond
		line, err := json.Marshal(run(newBench(wanted, positive(arguments[2]))))
		if err != nil {
			log.Fatal(err)
		}
		// The process ends here, without stopping all actors first.
		fmt.Println(string(line))
	default:
		usage()
	}
}

func usage() {
	log.Fatal("usage: goakt-peer list | WORKLOAD MILLISECONDS ACTORS")
}

func find(name string) func(*bench) figures {
	for _, workload := range workloads {
		if workload.name == name {
			return workload.run
		}
	}
	log.Fatalf("there is no workload %q", name)
	return nil
}

func positive(argument string) int {
	number, err := strconv.Atoi(argument)
	if err != nil || number <= 0 {
		log.Fatalf("not a positive number: %q", argument)
	}
	return number
}
