package receipts

import (
	"bytes"
	"testing"

	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestABackupChecksASplitReceipt(t *testing.T) {
	want := Receipt{Space: 1, Grants: []Grant{{5, 10, 3}}}
	earlier := ForBackup(&pb.ClusterState{ReceiptSecret: testSecret})
	current := []byte("of the new cluster")

	for _, owner := range []string{"", "ann"} {
		signed := want.SealSplit(owner, nil, testSecret)
		check.DeepEqual(t, check.Must(OpenOwn(owner, testSecret, signed)), want)

		got, secret := OpenWithAny("bob", current, earlier, signed)
		check.DeepEqual(t, got, want)
		check.Equal(t, Find(earlier, secret), earlier[0])

		for i := range signed {
			changed := bytes.Clone(signed)
			changed[i] ^= splitFlag
			_, err := OpenAny(owner, testSecret, changed)
			check.ErrorIs(t, err, ErrInvalid)

			isSecondHalf := i > halfSize && i < headerSize
			_, secret = OpenWithAny(owner, current, earlier, changed)
			check.Equal(t, secret != nil, isSecondHalf)

			_, secret = OpenWithAny(owner, current, earlier, signed[:i])
			check.Equal(t, secret == nil, true)
		}
	}
}

func TestARestoreKeepsTheWholeSecretOfARecovery(t *testing.T) {
	recovered := []*pb.EarlierSecret{Current(&pb.ClusterState{ReceiptSecret: testSecret, NextLease: 3})}
	kept := Keep(recovered, ForBackup(&pb.ClusterState{ReceiptSecret: testSecret, NextLease: 7})...)

	check.Equal(t, len(kept), 1)
	check.Equal(t, kept[0].NextLease, 7)
	check.DeepEqual(t, kept[0].Secret, testSecret)
}
