package recovery

import (
	"errors"
	"fmt"
	"io/fs"

	"github.com/kgs-cluster/kgs/cluster/internal/core/failure"
	"github.com/kgs-cluster/kgs/cluster/internal/storage/datadir"
	"github.com/kgs-cluster/kgs/cluster/internal/storage/identity"
)

// RequestRejoin marks the data directory of a stopped node, so that the node calls Rejoin at its next start. It
// returns the node's id. With force, the node rejoins even if the other members were rolled back.
//
// RequestRejoin contacts no other node, because the addresses and certificates for that are only known when the
// node starts.
func RequestRejoin(dir datadir.Config, force bool) (node string, err error) {
	name, err := identity.Read(dir.Files, dir.Path)
	if errors.Is(err, fs.ErrNotExist) {
		return "", fmt.Errorf("no node has used %s; check the path and its volume, or if the node has lost its data, run kgs cluster replace ID", dir.Path)
	}
	if err != nil {
		return "", err
	}

	// A stale copy from the time when its node was alone knows no member either.
	if !force && !remembersPeers(dir, name.Node) && isOnlyMember(dir) {
		return "", errOnlyMember(name.Node)
	}

	id, err := identity.Open(dir.Files, dir.Path, name.Node)
	if err != nil {
		return "", err
	}
	defer id.Close()

	if err := refuseClone(id); err != nil {
		return "", err
	}
	if err := id.RequestRejoin(force); err != nil {
		return "", fmt.Errorf("data directory: %w", err)
	}
	return name.Node, nil
}

// remembersPeers reports whether the node has met a member, or has lost one in a recovery.
func remembersPeers(dir datadir.Config, node string) bool {
	id, err := identity.Open(dir.Files, dir.Path, node)
	if err != nil {
		return false
	}
	defer id.Close()

	return len(id.Addresses()) > 0 || len(id.Lost()) > 0
}

// isOnlyMember reports whether the log lists no other member. It is false if the log is too
// damaged to tell.
func isOnlyMember(dir datadir.Config) bool {
	s, err := Open(dir, Settings{})
	if err != nil {
		return false
	}
	defer s.Close()

	return s.isAlone()
}

func (s *Stopped) isAlone() bool { return len(s.members.Servers) == 1 && !s.wasJoining() }

// refuseClone returns an error for a directory that would replace its original.
func refuseClone(id *identity.File) error {
	if id != nil && id.FenceReason().Has(identity.Clone) {
		return fmt.Errorf("%w: %w", failure.ErrRefused, id.FenceReason())
	}
	return nil
}
