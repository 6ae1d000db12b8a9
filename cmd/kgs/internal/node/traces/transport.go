package traces

import (
	"math"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/kgs-cluster/kgs/internal/retryafter"
)

// maxPause is the longest pause that a collector can ask for.
const maxPause = time.Hour

// transport is an http.RoundTripper that works around two shortcomings of the OpenTelemetry library's HTTP
// client:
//
//   - The client drops the query and the password from the collector's URL. transport uses the full URL.
//   - If the collector asks for a pause of over a minute (Retry-After), the client drops the batch, forgets the
//     pause, and sends the next batch. A long pause would thus cause more requests than a short pause. transport
//     remembers the pause, and sends nothing to the collector until the pause is over.
//
// A transport is not safe for concurrent use.
type transport struct {
	next      http.RoundTripper
	url       *url.URL
	onFailure func(reason string)

	refusal   int       // the status with which the collector has asked for a pause
	notBefore time.Time // the end of that pause
}

func newTransport(to collector) *transport {
	next := http.DefaultTransport.(*http.Transport).Clone()
	next.TLSClientConfig = to.tls
	return &transport{next: next, url: to.url}
}

func (t *transport) RoundTrip(request *http.Request) (*http.Response, error) {
	response, err := t.send(request)
	switch {
	case err != nil:
		t.onFailure(err.Error())
	case response.StatusCode >= http.StatusBadRequest:
		t.onFailure("the collector answers " + strconv.Itoa(response.StatusCode))
	}
	return response, err
}

// send repeats the collector's refusal until its pause is over, so that the library decides whether to wait.
func (t *transport) send(request *http.Request) (*http.Response, error) {
	if left := time.Until(t.notBefore); left > 0 {
		request.Body.Close()
		return &http.Response{
			StatusCode: t.refusal,
			Header:     http.Header{"Retry-After": {strconv.Itoa(int(math.Ceil(left.Seconds())))}},
			Body:       http.NoBody,
			Request:    request,
		}, nil
	}

	response, err := t.next.RoundTrip(t.complete(request))
	if err == nil && response.StatusCode >= http.StatusTooManyRequests {
		t.refusal = response.StatusCode
		t.notBefore = time.Now().Add(min(retryafter.Of(response.Header, time.Now()), maxPause))
	}
	return response, err
}

// complete returns a request with the query and the password of the collector's URL. A redirect has its
// own query, and no other host gets the password.
func (t *transport) complete(request *http.Request) *http.Request {
	request = request.Clone(request.Context())
	if request.Response == nil {
		request.URL.RawQuery = t.url.RawQuery
	}

	isCollector := request.URL.Scheme == t.url.Scheme && request.URL.Host == t.url.Host
	if user := t.url.User; user != nil && isCollector && request.Header.Get("Authorization") == "" {
		password, _ := user.Password()
		request.SetBasicAuth(user.Username(), password)
	}
	return request
}
