package main

import (
	"fmt"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/display"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/remote"
)

// creation is embedded in the result of a command that also succeeds if its object exists. It lets a
// script report whether anything has changed.
type creation struct {
	Created bool `json:"created"`
}

// note says on stderr what the command has done. Only one of the texts contains "created", because
// scripts search for that word.
func (c creation) note(s *remote.Session, kind, name string) {
	if c.Created {
		fmt.Fprintf(s.Stderr, "created the %s %s\n", kind, display.Printable(name))
		return
	}
	fmt.Fprintf(s.Stderr, "the %s %s exists already\n", kind, display.Printable(name))
}
