package autotls

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/mholt/acmez/v3/acme"

	"github.com/kgs-cluster/kgs/fsm/pb"
)

// The causes of failures. They are part of the API, and labels of a metric.
const (
	causeDNS         = "dns"
	causeConnection  = "connection"
	causeWrongAnswer = "wrong_answer"
	causeCAA         = "caa"
	causeRateLimited = "rate_limited"
	causeRefused     = "refused"
	causeUnreachable = "unreachable"
	causeClock       = "clock"
)

var causes = map[string]string{
	acme.ProblemTypeDNS:               causeDNS,
	acme.ProblemTypeConnection:        causeConnection,
	acme.ProblemTypeTLS:               causeConnection,
	acme.ProblemTypeUnauthorized:      causeWrongAnswer,
	acme.ProblemTypeIncorrectResponse: causeWrongAnswer,
	acme.ProblemTypeCAA:               causeCAA,
	acme.ProblemTypeRateLimited:       causeRateLimited,
	acme.ProblemTypeServerInternal:    causeUnreachable,
	acme.ProblemTypeBadNonce:          causeUnreachable,
}

// These lists say how long to wait before ordering a certificate again: the first element applies after one failure,
// the second after two failures in a row, and so on. The last element repeats.
//
// The list named backoff is chosen to stay within a rate limit of Let's Encrypt. For each host name, that CA allows
// five failed validations, and then one more every 12 minutes. A single attempt can count as two failed validations.
var (
	backoff            = []time.Duration{5 * time.Minute, 15 * time.Minute, time.Hour, 3 * time.Hour, 6 * time.Hour, 12 * time.Hour, 24 * time.Hour}
	unreachableBackoff = []time.Duration{15 * time.Second, time.Minute, 5 * time.Minute, 15 * time.Minute, time.Hour}
	// If the CA says how long to wait, these only keep many names that share a limit from all
	// asking each time.
	advisedBackoff = []time.Duration{time.Second, 5 * time.Second, time.Minute, 5 * time.Minute, 15 * time.Minute, time.Hour}
)

// lastWait is the shortest wait as a certificate approaches its expiry.
const lastWait = 10 * time.Second

var errDueAtOnce = errors.New("the new certificate is already due for renewal: check the leader's clock")

const maxDetail = 600 // bytes of the CA's text

// newFailure describes a failed order for a row.
func newFailure(err error, row *pb.Certificate, now time.Time) *pb.CertificateFailure {
	previous := row.Failure
	f := &pb.CertificateFailure{Count: previous.GetCount() + 1}
	f.Cause, f.Detail = explain(err)
	if previous.GetCause() == causeUnreachable && f.Cause != causeUnreachable {
		f.Count = 1 // the CA has not counted those attempts
	}

	waits, advised := backoff, time.Duration(0)
	if f.Cause == causeUnreachable || f.Cause == causeRateLimited {
		advised = advisedWait(err, now)
	}

	if advised > 0 {
		waits = advisedBackoff
	} else if f.Cause == causeUnreachable {
		waits = unreachableBackoff
	}

	wait := waits[min(int(f.Count), len(waits))-1]
	if left := time.UnixMilli(row.ExpiresAt).Sub(now); left > 0 {
		wait = min(wait, max(left/2, lastWait))
	} else if row.ExpiresAt != 0 {
		wait = min(wait, max(-left, backoff[0])) // the attempts before the expiry must not prolong the outage
	}

	f.RetryAt = now.Add(min(max(wait, advised), longestWait)).UnixMilli()
	return f
}

// explain returns the cause of an error, and a text that says what to do.
func explain(err error) (cause, detail string) {
	var problem acme.Problem
	var ofOrder *acme.Problem // acmez returns the error of an invalid order as a pointer, which may be nil
	switch {
	case errors.Is(err, errDueAtOnce):
		return causeClock, err.Error()
	case errors.As(err, &problem):
	case errors.As(err, &ofOrder) && ofOrder != nil:
		problem = *ofOrder
	case strings.Contains(err.Error(), "HTTP 429:"): // without a problem document
		return causeRateLimited, shorten(err.Error())
	default:
		return causeUnreachable, fmt.Sprintf("%s; check that the nodes can reach --acme-directory", shorten(err.Error()))
	}

	detail = problem.Detail
	for _, part := range problem.Subproblems {
		detail += "; " + part.Detail
	}

	detail = "the CA says: " + shorten(detail)
	_, validating := problem.Resource.(acme.Authorization)
	cause = causes[problem.Type]
	if cause == "" || cause == causeWrongAnswer && !validating {
		cause = causeRefused
	}
	if validating && cause != causeCAA {
		detail += "; check that the name's DNS records point to the cluster, and that ports 80 and 443 are open"
	}
	return cause, detail
}

// shorten returns a text as one line of bounded length.
func shorten(text string) string {
	text = strings.Join(strings.Fields(text), " ")
	if len(text) > maxDetail {
		text = text[:maxDetail] + "..."
	}
	return strings.ToValidUTF8(text, "")
}
