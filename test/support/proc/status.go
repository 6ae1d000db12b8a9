package proc

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"github.com/kgs-cluster/kgs/test/support/check"
)

// status is a part of the answer to GET /v1/cluster.
type status struct {
	Leader   string
	Commands uint32
	Nodes    []member
}

type member struct{ Commands uint32 }

var errNoToken = errors.New("the node wants a token")

func (c *Cluster) statusAt(n *Node) (s status, err error) {
	request, err := http.NewRequest(http.MethodGet, n.URL+"/v1/cluster", nil)
	if err != nil {
		return s, err
	}
	if c.Token != "" {
		request.Header.Set("X-Api-Key", c.Token)
	}
	response, err := c.web.Do(request)
	if err != nil {
		return s, err
	}
	defer response.Body.Close()
	switch {
	case response.StatusCode == http.StatusUnauthorized && c.Token == "":
		return s, errNoToken
	case response.StatusCode != http.StatusOK:
		return s, errors.New(response.Status)
	}
	err = json.NewDecoder(response.Body).Decode(&s)
	return s, err
}

// Leader waits until a running node says that it leads, and returns it. Followers may still name an earlier leader.
func (c *Cluster) Leader() (leader *Node) {
	c.tb.Helper()
	Until(c.tb, check.Patience, func() (bool, string) {
		for _, leader = range c.Nodes {
			if s, err := c.statusAt(leader); err == nil && s.Leader == leader.ID {
				return true, ""
			}
		}
		return false, "no leader"
	})
	return leader
}

// awaitCommands waits until a new cluster uses the newest commands of its nodes. If one of them was slow while the
// cluster formed, they are all ready before that, and refuse most features. Without a needed token, it does not wait.
func (c *Cluster) awaitCommands() {
	c.tb.Helper()
	Until(c.tb, check.Patience, func() (bool, string) {
		s, err := c.statusAt(c.Nodes[0])
		differs := func(m member) bool { return m.Commands != s.Commands }
		return err == errNoToken ||
			err == nil && !slices.ContainsFunc(s.Nodes, differs), fmt.Sprintf("an old command set: %+v, %v", s, err)
	})
}
