package raftcheck

import (
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/raft"
)

// diskID is the random id of a data directory.
type diskID string

// member is a disk and the id under which it runs.
type member struct {
	id   raft.ServerID
	disk diskID
}

func (m member) String() string { return fmt.Sprintf("%s on disk %.6s", m.id, m.disk) }

// list is a member list in the log.
type list struct {
	at      position
	servers []raft.Server
	seats   map[raft.ServerID]diskID // any disk may use a seat that is missing
}

// isFirst reports whether the cluster was formed with this list.
func (l *list) isFirst() bool { return l.at.index == 1 }

// isTaken reports whether the seat with the member's id belongs to another disk.
func (l *list) isTaken(m member) bool {
	owner := l.seats[m.id]
	return owner != "" && owner != m.disk
}

// isMajority reports whether the members have most of the voters' seats.
func (l *list) isMajority(members []member) bool {
	voters, present := 0, 0
	for _, s := range l.servers {
		if s.Suffrage != raft.Voter {
			continue
		}

		voters++
		if slices.ContainsFunc(members, func(m member) bool { return m.id == s.ID && !l.isTaken(m) }) {
			present++
		}
	}
	return present > voters/2
}

// matches reports whether raft has this list. A node that is sent a list in which it is the only voter hides that
// vote from raft; see raftnet.Transport.HideSoleVote.
func (l *list) matches(used []raft.Server) bool {
	if slices.Equal(used, l.servers) {
		return true
	}

	hidden, voters := slices.Clone(l.servers), 0
	for i, s := range hidden {
		if s.Suffrage == raft.Voter {
			voters++
		}
		hidden[i].Suffrage = raft.Nonvoter
	}
	return voters == 1 && slices.Equal(used, hidden)
}

func (l *list) String() string { return fmt.Sprintf("%s from %s", describe(l.servers), l.at) }

// describe returns a member list as text. Those who do not vote are in parentheses.
func describe(servers []raft.Server) string {
	var texts []string
	for _, s := range servers {
		text := fmt.Sprintf("%s@%s", s.ID, s.Address)
		if s.Suffrage != raft.Voter {
			text = "(" + text + ")"
		}
		texts = append(texts, text)
	}
	return "[" + strings.Join(texts, " ") + "]"
}
