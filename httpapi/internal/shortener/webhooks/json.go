package webhooks

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/labstack/echo/v4"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/access"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/problem"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/request"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/strictjson"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/weburl"
	"github.com/kgs-cluster/kgs/internal/timetext"
)

const (
	maxWebhookName = 64 // characters

	// The form of a secret, from Standard Webhooks. Sizes are in bytes.
	secretPrefix                    = "whsec_"
	minSecret, newSecret, maxSecret = 24, 32, 64

	linkEvents uint32 = 1<<pb.WebhookEvent_LINK_CREATED | 1<<pb.WebhookEvent_LINK_CHANGED | 1<<pb.WebhookEvent_LINK_DELETED
)

// webhookJSON is a webhook in a response.
type webhookJSON struct {
	ID             string   `json:"id"`
	URL            string   `json:"url"`
	Name           string   `json:"name,omitempty"`
	Events         []string `json:"events"`
	Domain         string   `json:"domain,omitempty"`
	VisitsInterval string   `json:"visits_interval"`
	BatchSize      uint32   `json:"batch_size"`
	HeaderNames    []string `json:"header_names,omitempty"`
	CreatedAt      string   `json:"created_at"`
	Secret         string   `json:"secret,omitempty"`
	OldSecretUntil string   `json:"old_secret_until,omitempty"`

	State        string `json:"state"`
	PausedBy     string `json:"paused_by,omitempty"`
	Backlog      uint64 `json:"backlog"`
	BacklogSince string `json:"backlog_since,omitempty"`
	BacklogFull  bool   `json:"backlog_full,omitempty"`
	Delivered    uint64 `json:"delivered"`
	DeliveredAt  string `json:"last_delivery_at,omitempty"`
	Dropped      uint64 `json:"dropped"`
	Failures     uint32 `json:"failures"`
	RetryAt      string `json:"retry_at,omitempty"`
	Error        string `json:"last_error,omitempty"`
	ErrorAt      string `json:"last_error_at,omitempty"`
}

var pauseNames = map[pb.Webhook_Pause]string{pb.Webhook_BY_ADMIN: "admin", pb.Webhook_BY_RECEIVER: "receiver", pb.Webhook_BY_RECOVERY: "recovery"}

// newWebhookJSON leaves out the secret and the values of the headers.
func newWebhookJSON(h *pb.Webhook) webhookJSON {
	at := strictjson.OptionalTime
	j := webhookJSON{
		ID:             h.Id,
		URL:            h.Url,
		Name:           h.Name,
		Events:         subscribed(h.Types),
		Domain:         h.Domain,
		BatchSize:      h.BatchSize,
		HeaderNames:    headerNames(h),
		VisitsInterval: briefDuration(time.Duration(h.Interval) * time.Millisecond),
		CreatedAt:      strictjson.FormatTime(h.CreatedAt),
		OldSecretUntil: at(h.OldSecretUntil),
		State:          "active",
		Backlog:        h.Tail - h.Head,
		BacklogSince:   at(h.Oldest),
		BacklogFull:    h.Gap != nil,
		Delivered:      h.Delivered,
		DeliveredAt:    at(h.DeliveredAt),
		Dropped:        h.Dropped,
		Failures:       h.Failures,
		Error:          h.Error,
		ErrorAt:        at(h.ErrorAt),
	}
	if h.Pause != pb.Webhook_RUNNING {
		j.State, j.PausedBy = "paused", pauseNames[h.Pause]
	} else if h.Failures > 0 {
		j.State, j.RetryAt = "failing", at(h.RetryAt)
	}

	return j
}

// briefDuration returns 1h instead of 1h0m0s.
func briefDuration(d time.Duration) string {
	return strings.Replace(strings.Replace(d.String(), "m0s", "m", 1), "h0m", "h", 1)
}

// subscribed returns the names for Webhook.types.
func subscribed(types uint32) []string {
	names := []string{}
	for t, name := range eventTypes {
		if types&(1<<t) != 0 {
			names = append(names, name)
		}
	}
	return names
}

func parseSubscribed(names []string) (*uint32, error) {
	offered := subscribed(linkEvents | 1<<pb.WebhookEvent_VISITS | 1<<pb.WebhookEvent_CODE_REDEEMED | 1<<pb.WebhookEvent_CODE_UNDONE)
	var types uint32
	for _, name := range names {
		if !slices.Contains(offered, name) {
			return nil, problem.Field("events").Value("%.40q", name).Invalidf("want %s", strings.Join(offered, ", "))
		}
		types |= 1 << slices.Index(eventTypes, name)
	}
	if types == 0 {
		return nil, problem.Field("events").Invalidf("want at least one of %s", strings.Join(offered, ", "))
	}
	return &types, nil
}

// decodeWebhook decodes and checks the settings of a webhook, and also returns the raw body.
// The caller can pass additional fields to decode.
func (h *Handler) decodeWebhook(ctx context.Context, c echo.Context, null strictjson.Nulls, more ...strictjson.Field) (*pb.PutWebhook, []byte, error) {
	op := &pb.PutWebhook{}
	var events *[]string
	var interval *string
	var headers map[string]string

	// In a change, an empty domain removes the limit. A new webhook has none to remove.
	domain := strictjson.String("domain", &op.Domain)
	if c.Request().Method == http.MethodPost {
		domain = domain.NotEmpty()
	}

	body, err := request.Decode(c, null, append(more,
		strictjson.String("url", &op.Url),
		strictjson.String("name", &op.Name),
		strictjson.Strings("events", &events),
		domain,
		strictjson.Duration("visits_interval", &interval),
		strictjson.Custom("batch_size", &op.BatchSize, "a whole number above 0"),
		strictjson.Custom("headers", &headers, `names and values, such as {"Authorization": "Bearer ..."}`),
		strictjson.Bool("paused", &op.Paused))...)
	if err != nil {
		return nil, nil, err
	}

	if op.Url != nil {
		if err := h.checkReceiver(*op.Url); err != nil {
			return nil, nil, problem.InvalidURL.Errorf("%v", err)
		}
	}

	if name := op.GetName(); utf8.RuneCountInString(name) > maxWebhookName ||
		strings.ContainsFunc(name, unicode.IsControl) {
		return nil, nil, problem.Field("name").Invalidf("want at most %d characters and no control characters", maxWebhookName)
	}
	if op.BatchSize != nil && (*op.BatchSize < 1 || *op.BatchSize > fsm.MaxWebhookBatch) {
		return nil, nil, problem.Field("batch_size").Invalidf("want 1 to %d", fsm.MaxWebhookBatch)
	}

	if events != nil {
		if op.Types, err = parseSubscribed(*events); err != nil {
			return nil, nil, err
		}
	}

	if headers != nil {
		if op.Headers, err = parseHeaders(headers); err != nil {
			return nil, nil, err
		}
	}

	if interval != nil {
		ms, err := secondsBetween("visits_interval", *interval, fsm.MinWebhookInterval, fsm.MaxWebhookInterval)
		op.Interval = &ms
		if err != nil {
			return nil, nil, err
		}
	}

	if op.GetDomain() != "" {
		err = h.access.ChooseDomain(ctx, c, *op.Domain)
		op.Domain = new(access.Domain(c))
	}
	return op, body, err
}

// checkReceiver checks the URL of a webhook.
func (h *Handler) checkReceiver(raw string) error {
	if _, err := weburl.ParseTarget(raw); err != nil {
		return err
	}
	if err := weburl.CheckOneScheme(raw); err != nil {
		return err
	}

	u, err := url.Parse(raw)
	if err != nil {
		return errors.Unwrap(err) // without the URL
	}
	return h.guard.checkHost(u.Hostname())
}

// secondsBetween parses a duration of whole seconds, and returns it in milliseconds.
func secondsBetween(name, text string, least, most time.Duration) (int64, error) {
	d, err := timetext.ParseDuration(text)
	if err != nil || d < least || d > most || d%time.Second != 0 {
		return 0, problem.Field(name).Value("%.40q", text).Invalidf("want %s to %s, in whole seconds", briefDuration(least), briefDuration(most))
	}
	return d.Milliseconds(), nil
}

// webhookSecret parses a secret, or returns a random one if text is nil.
func webhookSecret(text *string) ([]byte, error) {
	if text == nil {
		secret := make([]byte, newSecret)
		rand.Read(secret)
		return secret, nil
	}
	encoded, ok := strings.CutPrefix(*text, secretPrefix)
	secret, err := base64.StdEncoding.DecodeString(encoded)
	if !ok || err != nil || len(secret) < minSecret || len(secret) > maxSecret {
		return nil, problem.Field("secret").Invalidf("want %s and %d to %d random bytes in base64, or leave it out to get one", secretPrefix, minSecret, maxSecret)
	}
	return secret, nil
}

func formatSecret(secret []byte) string {
	return secretPrefix + base64.StdEncoding.EncodeToString(secret)
}
