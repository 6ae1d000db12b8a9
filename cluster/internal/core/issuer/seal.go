package issuer

import (
	"context"
	"errors"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/internal/cmdset"
)

// Sealed leases let a new cluster fill its buffer and still prove that it has never issued a key. The cluster
// needs that proof to take over the data of another cluster from a backup.
//
// An ordinary lease destroys the proof, because the log does not show whether the leased keys were handed
// out. A sealed lease carries a promise: before the leader hands out the first key, it will write another log
// entry, which "breaks the seal". As long as the log has no such entry, no key was issued.
//
// Only the leases that fill the default key space's buffer are sealed.

// The states of Issuer.seal.
const (
	sealBroken   uint32 = iota // keys may be handed out
	sealIntact                 // new leases are sealed
	sealBreaking               // new leases are not sealed, but earlier ones may be
)

// startSeal decides at the start of a term whether the leader must announce its first issued key in the log.
// It must do so if the log shows that the default key space has never issued a key. The leader then marks the
// log entries that fill its buffer as "sealed", which means that their keys are not issued before that
// announcement.
//
// This lets a new cluster fill its buffer and still prove that it has issued no key. Without that proof, it
// could not restore the backup of an unrelated cluster.
func (is *Issuer) startSeal() {
	state := sealBroken
	row, err := is.cfg.Machine.Keyspace(fsm.DefaultKeyspace)
	if err == nil && fsm.MaySeal(row) {
		state = sealIntact
	}
	is.seal.Store(state)
}

// sealsLease returns the value for Lease.Sealed. It must read the command set before the seal, because
// breakSeal changes the seal before it reads the command set.
func (is *Issuer) sealsLease(space string) bool {
	return is.cfg.Machine.Version() >= cmdset.SealedLeases &&
		is.mustBreakSeal(space) &&
		is.seal.Load() == sealIntact
}

// cannotSealYet reports whether leases should be sealed, but the cluster's command set does not support
// that yet.
func (is *Issuer) cannotSealYet() bool {
	// A node that does not know sealed leases only waits for the newest command set that it knows.
	wanted := min(cmdset.SealedLeases, is.cfg.Commands)
	return is.mustBreakSeal(fsm.DefaultKeyspace) && is.cfg.Machine.Version() < wanted
}

// mustBreakSeal reports whether breakSeal must be called before keys of the space are handed out.
func (is *Issuer) mustBreakSeal(space string) bool {
	return is.seal.Load() != sealBroken && SpaceName(space) == fsm.DefaultKeyspace
}

// breakSeal records in the log that keys may be issued from now on. That happens once per
// cluster, so even a request with NoWait waits for it.
func (is *Issuer) breakSeal(ctx context.Context) error {
	// Stop sealing new leases, but hand out no key until the log has the entry.
	is.seal.CompareAndSwap(sealIntact, sealBreaking)

	// An older command set has no sealed leases, so the log needs no entry. After the change of
	// state above, this leader seals none later either.
	if is.cfg.Machine.Version() >= cmdset.SealedLeases {
		_, err := is.cfg.Proposer.SubmitOwn(ctx, releaseCommand(&pb.Release{Unseal: true}))
		if errors.Is(err, fsm.ErrOutcomeUnknown) {
			return retryableError(ctx)
		}
		if err != nil {
			return err
		}
	}

	is.seal.CompareAndSwap(sealBreaking, sealBroken)
	return nil
}
