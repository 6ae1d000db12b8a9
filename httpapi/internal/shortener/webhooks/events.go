package webhooks

import (
	"bytes"
	"net/http"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/internal/shortener/linkjson"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/site"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/strictjson"
)

var eventTypes = []string{
	pb.WebhookEvent_TEST:          "webhook.test",
	pb.WebhookEvent_LINK_CREATED:  "link.created",
	pb.WebhookEvent_LINK_CHANGED:  "link.changed",
	pb.WebhookEvent_LINK_DELETED:  "link.deleted",
	pb.WebhookEvent_VISITS:        "visits.counted",
	pb.WebhookEvent_GAP:           "webhook.gap",
	pb.WebhookEvent_RESTORED:      "cluster.restored",
	pb.WebhookEvent_RECOVERED:     "cluster.recovered",
	pb.WebhookEvent_CODE_REDEEMED: "code.redeemed",
	pb.WebhookEvent_CODE_UNDONE:   "code.undone",
}

// webhookEventJSON is the body of a request to a receiver, or an element of a batch.
type webhookEventJSON struct {
	Type      string `json:"type"`
	Timestamp string `json:"timestamp"`
	Webhook   string `json:"webhook"`
	Sequence  uint64 `json:"sequence,omitempty"` // tests and batches have neither this nor an index
	Index     uint64 `json:"index,omitempty"`
	Data      any    `json:"data"`
}

// linkNameJSON identifies a link in an event.
type linkNameJSON struct {
	Key      string `json:"key"`
	Domain   string `json:"domain,omitempty"`
	ShortURL string `json:"short_url"`
}

// codeJSON is a redemption in an event.
type codeJSON struct {
	Keyspace  string `json:"keyspace"`
	Code      string `json:"code"`
	Reference string `json:"reference"`
	Time      string `json:"time"` // of the redemption, also if the event is its undo
	Take      uint64 `json:"take,string"`
	Label     string `json:"label,omitempty"`
	UsesLeft  uint64 `json:"uses_left"`
}

// encodeEvents returns the body of a request. Its form depends on the webhook, not on the
// number of events, so that a receiver does not see its first batch only under load.
func (h *Handler) encodeEvents(hook *pb.Webhook, events []*pb.WebhookEvent) ([]byte, error) {
	r, list := site.RequestAt(hook.Origin), make([]webhookEventJSON, len(events))
	for i, e := range events {
		data, err := h.eventData(r, e)
		if err != nil {
			return nil, err
		}
		list[i] = webhookEventJSON{eventTypes[e.Type], strictjson.FormatTime(e.Time), hook.Id, e.Sequence, e.Index, data}
	}

	body := list[len(list)-1]
	if hook.BatchSize > 1 {
		body = webhookEventJSON{
			Type:      "webhook.batch",
			Timestamp: body.Timestamp,
			Webhook:   hook.Id,
			Data:      map[string]any{"events": list},
		}
	}

	var buf bytes.Buffer
	err := strictjson.Encode(&buf, body)
	return bytes.TrimSpace(buf.Bytes()), err // a receiver that trims the body would break the signature
}

func (h *Handler) eventData(r *http.Request, e *pb.WebhookEvent) (any, error) {
	name := func(id string) linkNameJSON {
		domain, key := fsm.SplitID(id)
		return linkNameJSON{key, domain, h.site.ShortURL(r, id)}
	}
	switch e.Type {
	case pb.WebhookEvent_LINK_CREATED, pb.WebhookEvent_LINK_CHANGED:
		link := &pb.Link{}
		err := proto.Unmarshal(e.Link, link)
		return linkjson.New(h.site, r, e.Key, link), err
	case pb.WebhookEvent_LINK_DELETED:
		return name(e.Key), nil
	case pb.WebhookEvent_VISITS:
		type visited struct {
			linkNameJSON
			Visits uint64 `json:"visits"`
			Bots   uint64 `json:"bots"`
		}
		links := make([]visited, len(e.Visits))
		for i, v := range e.Visits {
			links[i] = visited{name(v.Key), v.Visits, v.Bots}
		}
		return map[string]any{"from": strictjson.FormatTime(e.From), "to": strictjson.FormatTime(e.To), "links": links}, nil
	case pb.WebhookEvent_CODE_REDEEMED, pb.WebhookEvent_CODE_UNDONE:
		return codeJSON{e.Code.GetKeyspace(), e.Code.GetCode(), e.Code.GetReference(), strictjson.FormatTime(e.Code.GetTime()),
			e.Code.GetTake(), e.Code.GetLabel(), e.Code.GetUsesLeft()}, nil
	case pb.WebhookEvent_GAP:
		gap := map[string]any{"from": strictjson.FormatTime(e.From), "to": strictjson.FormatTime(e.To), "dropped": e.Dropped}
		if e.Key != "" { // in place of one event that was too large
			gap["link"] = name(e.Key)
		}
		return gap, nil
	case pb.WebhookEvent_RESTORED:
		return map[string]any{"backup_time": strictjson.FormatTime(e.From)}, nil
	default:
		return struct{}{}, nil
	}
}
