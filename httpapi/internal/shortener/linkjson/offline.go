package linkjson

import (
	"time"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/problem"
)

// CheckOffline makes the checks of a new link that need neither a node nor a request.
func CheckOffline(body []byte, now time.Time) error {
	admin := Creator{
		IsEditor: true,
		IsAdmin:  true,
		Clock:    stoppedClock(now),
	}
	create, err := DecodeCreate(nil, admin, body, nil)
	if err != nil {
		return err
	}

	return CheckTimes(create, now.UnixMilli(), 0) // the retention of the cluster is not known here
}

// CheckTimes predicts whether the state machine refuses the times of a new link. It accepts an expired
// link with a creation date, if that has expired after cutoff. Both times are in Unix milliseconds.
func CheckTimes(create *pb.CreateLink, now, cutoff int64) error {
	earliest := now
	if create.History.GetCreatedAt() != 0 {
		earliest = cutoff
	}
	if expires := create.Link.ExpiresAt; expires != 0 && expires <= max(earliest, create.Link.NotBefore) {
		return problem.InvalidTimes.Errorf("%v", fsm.ErrLinkTimes)
	}
	return nil
}

type stoppedClock time.Time

func (c stoppedClock) Now() time.Time { return time.Time(c) }
