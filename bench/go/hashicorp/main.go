// Command hashicorp is a small replicated value store around hashicorp/raft with raft-wal, and the
// client that loads it.
package main

import (
	"errors"
	"os"

	"kontiki.test/bench/load"
)

func main() {
	if len(os.Args) != 2 {
		load.Fail(errors.New("one argument is needed: a command"))
	}
	command, err := load.ParseCommand(os.Args[1])
	if err != nil {
		load.Fail(err)
	}
	switch command.Name {
	case "serve":
		err = serve(command)
	case "load":
		err = runLoad(command)
	default:
		err = errors.New("no command " + command.Name)
	}
	if err != nil {
		load.Fail(err)
	}
}
