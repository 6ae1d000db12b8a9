package httpapi

import (
	"bytes"
	"context"
	"net/http"
	"strconv"
	"time"

	"github.com/labstack/echo/v4"

	"github.com/kgs-cluster/kgs/cluster"
)

// maxUnread limits the total size of batch responses that are still being sent. Below it, a batch releases its
// slot before the client has read the response.
const maxUnread = 128 << 20

// batch is a decoded batch of links.
type batch struct {
	faults   []error // per line: why it was not sent to the node, or nil
	requests []cluster.CreateRequest

	passwords []passwordLine
}

// createBatch is POST /v1/links/batch.
func (s *Server) createBatch(ctx context.Context, c echo.Context) error {
	switch mediaType(c.Request().Header) {
	case "", "application/x-ndjson", "application/ndjson", "application/jsonl":
	default:
		return refusef(kindUnsupportedMediaType, "want application/x-ndjson")
	}
	release, err := s.takeSlot(ctx, c, s.batches, "batches")
	if err != nil {
		return err
	}
	defer release()
	b, err := s.readBatch(c)
	if err != nil {
		return err
	}
	if err := s.hashPasswords(ctx, c, b); err != nil {
		return err
	}
	var outcomes []cluster.Outcome
	if len(b.requests) > 0 {
		outcomes = s.service.CreateLinks(ctx, b.requests)
	}
	if len(outcomes) != len(b.requests) {
		return errOutcomes
	}
	if err := commonRefusal(outcomes); err != nil {
		return err
	}
	markBatch(c.Response().Header(), outcomes)
	buf := getBuffer()
	defer putBuffer(buf)
	if err := s.writeBatch(buf, c.Request(), b, outcomes, s.lookBack(ctx, b.requests, outcomes)); err != nil {
		return err
	}
	size := int64(buf.Len())
	defer s.unread.Add(-size)
	if s.unread.Add(size) <= maxUnread {
		release()
	}
	writeDeadline{http.NewResponseController(c.Response())}.within(snapshotStall + time.Duration(size)*time.Second/bodyRate)
	return respond(c, http.StatusOK, typeNDJSON, buf.Bytes())
}

// readBatch reads the whole body before any link is created.
func (s *Server) readBatch(c echo.Context) (*batch, error) {
	r := c.Request()
	key, err := idempotencyKey(r.Header)
	if err != nil {
		return nil, err
	}
	body, err := boundedBody(c, maxBatchBody)
	if err != nil {
		return nil, err
	}
	b, by, began := &batch{}, bearerOf(c), time.Now()
	err = readLines(newPacedBody(c, body, s.bodyGrace), func(l line) {
		request, own := cluster.CreateRequest{}, ""
		if l.err == nil {
			request.Create, l.err = s.decodeCreate(l.data, r, field{"idempotency_key", &own, wantString})
			lineKey := own
			if own == "" && key != "" {
				lineKey = key + "#" + strconv.Itoa(len(b.faults)+1)
			}
			request.Idempotency = lineIdempotency(r, by.Owner, lineKey, inDomain(c, l.data))
		}
		if l.err != nil && s.isRepeat(request.Idempotency) {
			request.Create, l.err = s.decodeCreate(l.data, asRepeat(r), field{"idempotency_key", &own, wantString})
		}
		if l.err == nil {
			request.Create.Domain, l.err = s.domainOfNew(c, request.Create.Domain)
		}
		if l.err == nil && own != "" {
			l.err = checkIdempotencyKey(own)
		}
		if l.err == nil {
			l.err = b.notePassword(request.Create.Link, l.data)
		}
		b.faults = append(b.faults, l.err)
		if l.err == nil {
			setOwner(request.Create, by)
			b.requests = append(b.requests, request)
		}
	})
	if err != nil {
		return nil, bodyError(err)
	}
	bodyRead(c, began)
	return b, nil
}

// commonRefusal returns the error of a batch that the node refused as a whole, for example without a leader.
// It is nil if any line has a result of its own.
func commonRefusal(outcomes []cluster.Outcome) error {
	var common *problem
	for _, o := range outcomes {
		if o.Err == nil {
			return nil
		}
		p := classify(o.Err)
		if p.kind.status != http.StatusServiceUnavailable || (common != nil && p.kind != common.kind) {
			return nil
		}
		common = p
	}
	if common == nil {
		return nil
	}
	return common
}

// markBatch sets the headers of a batch: the log index of its last line, and whether all lines were replays.
func markBatch(header http.Header, outcomes []cluster.Outcome) {
	var index uint64
	replayed := len(outcomes) > 0
	for _, o := range outcomes {
		index = max(index, o.Index)
		replayed = replayed && o.Replayed
	}
	markMutation(header, index, replayed)
}

func (s *Server) writeBatch(buf *bytes.Buffer, r *http.Request, b *batch, outcomes []cluster.Outcome, past []earlier) error {
	at := 0 // index in outcomes
	for i, fault := range b.faults {
		var before earlier
		if fault == nil {
			outcome := outcomes[at]
			before = past[at]
			at++
			if fault = outcome.Err; fault == nil {
				if err := s.appendCreated(buf, r, outcome, before.replay); err != nil {
					return err
				}
				continue
			}
		}
		p := problemOf(r, fault)
		if p.kind == kindInternal {
			s.log.Error("a line of a batch failed", "line", i+1, "error", fault)
		}
		if before.link != nil {
			link := s.newLinkJSON(r, before.key, before.link)
			p.link = &link
		}
		if err := p.appendTo(buf, i+1); err != nil {
			return err
		}
	}
	return nil
}

func (s *Server) appendCreated(buf *bytes.Buffer, r *http.Request, outcome cluster.Outcome, replay string) error {
	if replay == "" {
		return s.appendLink(buf, r, outcome.Key, outcome.Link)
	}
	return encodeTo(buf, struct {
		linkJSON
		replayJSON
	}{s.newLinkJSON(r, outcome.Key, outcome.Link), replayJSON{replay}})
}
