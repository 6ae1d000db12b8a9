package receipts

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/binary"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/pb"
)

// After a disaster, a cluster keeps the secret of the lost log, so that callers can still create links under
// the keys that they took. A receipt under such an earlier secret never returns a key.

// maxEarlier is the number of disasters for which a receipt still permits links.
const maxEarlier = 32

// NextSecret returns the secret that replaces another. It cannot be derived from receipts. disaster is the id of
// the disaster, or 0 for a copy or a recovery of an older release.
//
// Two recoveries can begin with the same state, for example from one disk snapshot. Both then give the same ids
// to their leases. If they had the same secret too, a receipt of one would return keys that the other has issued.
func NextSecret(secret []byte, disaster uint64) []byte {
	mac := hmac.New(sha256.New, secret)
	mac.Write([]byte("after a recovery"))
	if disaster != 0 {
		mac.Write(binary.BigEndian.AppendUint64(nil, disaster))
	}
	return mac.Sum(nil)
}

// Current returns the secret of a state, in the form in which a recovery would keep it now.
func Current(state *pb.ClusterState) *pb.EarlierSecret {
	return &pb.EarlierSecret{
		Secret:       state.ReceiptSecret,
		LinkSecret:   linkSecretOf(state.ReceiptSecret),
		NextLease:    state.NextLease,
		NextKeyspace: state.NextKeyspace,
	}
}

// ForBackup returns the earlier secrets of a state and its current one, with only their link secrets. Anybody
// with a backup can compute every key, and with a whole secret could also return the keys of others. That goes
// for earlier secrets too, because a recovery derives the next secret from the last.
func ForBackup(state *pb.ClusterState) []*pb.EarlierSecret {
	all := Keep(state.EarlierReceiptSecrets, Current(state))
	for i, e := range all {
		all[i] = &pb.EarlierSecret{LinkSecret: e.LinkSecret, NextLease: e.NextLease, NextKeyspace: e.NextKeyspace}
	}
	return all
}

// Keep returns the newest of the kept and the added secrets. An added secret replaces an equal one, because its
// ids belong to the rows that the state has from now on. Keep does not modify kept, which readers share.
func Keep(kept []*pb.EarlierSecret, added ...*pb.EarlierSecret) []*pb.EarlierSecret {
	all := slices.Clone(kept)
	for _, e := range added {
		if i := indexOf(all, e.LinkSecret); i >= 0 {
			if len(e.Secret) == 0 {
				e = proto.CloneOf(e)
				e.Secret = all[i].Secret
			}
			all = slices.Delete(all, i, i+1)
		}
		all = append(all, e)
	}
	return all[max(0, len(all)-maxEarlier):]
}

// indexOf returns the index of the element with this link secret, or -1.
func indexOf(earlier []*pb.EarlierSecret, linkSecret []byte) int {
	return slices.IndexFunc(earlier, func(e *pb.EarlierSecret) bool { return bytes.Equal(e.LinkSecret, linkSecret) })
}

// Find returns the element of earlier for a secret that OpenWithAny has returned, or nil. The current secret has
// an element if the cluster has restored a backup of its own lost writes.
func Find(earlier []*pb.EarlierSecret, secret []byte) *pb.EarlierSecret {
	i := max(indexOf(earlier, secret), indexOf(earlier, linkSecretOf(secret)))
	if i < 0 {
		return nil
	}
	return earlier[i]
}

// OpenWithAny is OpenAny for a cluster with earlier secrets. It also returns the current secret if that has
// signed the receipt, or else the link secret of the earlier one. It returns nil if the receipt is invalid.
func OpenWithAny(owner string, current []byte, earlier []*pb.EarlierSecret, signed []byte) (_ Receipt, secret []byte) {
	if r, err := OpenAny(owner, current, signed); err == nil {
		return r, current
	}
	for _, e := range earlier {
		if r, err := openEarlier(owner, e, signed); err == nil {
			return r, e.LinkSecret
		}
	}
	return Receipt{}, nil
}

// openEarlier verifies and decodes a receipt under an earlier secret.
func openEarlier(owner string, e *pb.EarlierSecret, signed []byte) (Receipt, error) {
	if len(signed) > 0 && signed[0]&splitFlag != 0 {
		return openFirstHalf(e.LinkSecret, signed)
	}

	// A leader signs the short forms of a receipt with the secret that OpenWithAny has returned.
	if r, err := OpenOwn(owner, e.LinkSecret, signed); err == nil {
		return r, nil
	}
	return OpenAny(owner, e.Secret, signed)
}

// openFirstHalf decodes a receipt from SealSplit, and verifies only the first half of its signature.
func openFirstHalf(linkSecret, signed []byte) (Receipt, error) {
	start := headerSize
	if signed[0] == ownedVersion|splitFlag {
		start += tagSize
	}
	if len(signed) < start || len(linkSecret) == 0 {
		return Receipt{}, ErrInvalid
	}

	keyed := macFor(linkSecret)
	defer macPool.Put(keyed)

	sum := keyed.sumOf(keyed.mac, signed[0], signed[headerSize:])
	if !hmac.Equal(signed[1:1+halfSize], sum[:halfSize]) {
		return Receipt{}, ErrInvalid
	}
	return decode(signed[start:])
}

// NamesLastHolder reports whether a receipt under an earlier secret shows the last known holder of the key at
// pos. knownLease is the last lease of that key in the state, or 0 if the key was free or returned when it was
// burned. If the result is false, the state shows that the key may have gone to somebody else.
//
// Nobody can know whether the holder returned the key in the lost entries.
func NamesLastHolder(r Receipt, signer *pb.EarlierSecret, pos, knownLease uint64) bool {
	lease, listed := LeaseOf(r, pos)
	switch {
	case signer == nil || !listed:
		return false
	case r.Space >= signer.NextKeyspace:
		return false // the id may now belong to another tier
	case knownLease == 0:
		return lease >= signer.NextLease // the holder of an older lease has given the key back
	}

	// A lease from after the disaster has another holder. The receipt may name a later lease than the state,
	// because lost entries may have released the key and leased it again.
	return knownLease < signer.NextLease && lease >= knownLease
}
