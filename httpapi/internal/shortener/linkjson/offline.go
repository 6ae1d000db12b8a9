package linkjson

import (
	"time"

	"github.com/kgs-cluster/kgs/fsm"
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

	// The state machine checks the times. It accepts an expired link with a creation date for as
	// long as the cluster retains such links, which is not known here.
	earliest := create.Link.NotBefore
	if create.History.GetCreatedAt() == 0 {
		earliest = max(earliest, now.UnixMilli())
	}
	if expires := create.Link.ExpiresAt; expires != 0 && expires <= earliest {
		return problem.InvalidTimes.Errorf("%v", fsm.ErrLinkTimes)
	}
	return nil
}

type stoppedClock time.Time

func (c stoppedClock) Now() time.Time { return time.Time(c) }
