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

// NextSecret returns the secret that signs receipts after a recovery. It derives the new secret from the previous
// one, in a way that holders of receipts cannot reproduce. The argument disaster is an id that is unique to this
// recovery. The id is 0 if the recovery only makes a copy of a cluster, or if an older release wrote its command.
//
// The id matters because two recoveries can start from the same state, for example from one disk snapshot. Both
// clusters then use the same ids for their next leases (reservations of keys). If they also had the same secret,
// a caller could use a receipt from one cluster to give back keys that the other cluster issued to somebody else.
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

// ForBackup returns the secrets for receipts in the form in which a backup stores them. It leaves out the
// cluster's current and earlier secrets themselves, and includes only the "link secret" that is derived from
// each. A link secret can verify a receipt for creating links, but cannot sign a receipt for giving keys
// back.
//
// The secrets themselves would be dangerous in a backup. Anybody who has the backup can already compute every key.
// With the current secret, that person could also forge receipts, and give back other callers' keys. An earlier
// secret is just as dangerous, because the current secret is derived from it.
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

// Find returns the list's element for a secret that OpenWithAny has returned, or nil. The current secret has an
// element if the cluster has restored a backup of its own lost writes.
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

// NamesLastHolder checks a receipt that was signed before the cluster lost log entries. The client presents the
// receipt r to create a link under the key numbered pos. NamesLastHolder returns false if the surviving state shows
// that the key may have gone to another client since. It cannot notice if the client gave the key back in the lost
// entries.
//
// signer has the secret that signed r. After the loss, kgs burned the key (marked it as used for good). knownLease
// is the id of the lease (reservation) that the key belonged to before that, or 0 if no id was kept. Only a restore
// keeps the id, and only for keys that were leased in the backup. So knownLease is 0 for keys that were free or had
// been given back, for example.
//
// For example, the surviving log ends with lease 7, and knownLease is 0:
//
//   - A receipt for lease 9 is accepted. That lease was in the lost entries, so the state cannot know of it.
//   - A receipt for lease 5 is rejected. The surviving log includes lease 5, but the key was no longer in that
//     lease, so the holder must have given the key back.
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
