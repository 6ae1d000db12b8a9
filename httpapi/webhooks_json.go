package httpapi

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"net/url"
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/labstack/echo/v4"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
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

// newWebhookJSON leaves out the secret.
func newWebhookJSON(h *pb.Webhook) webhookJSON {
	at := func(ms int64) string {
		if ms == 0 {
			return ""
		}
		return timestamp(ms)
	}
	j := webhookJSON{
		ID: h.Id, URL: h.Url, Name: h.Name, Events: subscribed(h.Types), Domain: h.Domain, BatchSize: h.BatchSize,
		VisitsInterval: briefDuration(time.Duration(h.Interval) * time.Millisecond),
		CreatedAt:      timestamp(h.CreatedAt), OldSecretUntil: at(h.OldSecretUntil),
		State: "active", Backlog: h.Tail - h.Head, BacklogSince: at(h.Oldest), BacklogFull: h.Gap != nil,
		Delivered: h.Delivered, DeliveredAt: at(h.DeliveredAt), Dropped: h.Dropped,
		Failures: h.Failures, Error: h.Error, ErrorAt: at(h.ErrorAt),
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
	offered := subscribed(linkEvents | 1<<pb.WebhookEvent_VISITS)
	var types uint32
	for _, name := range names {
		if !slices.Contains(offered, name) {
			return nil, invalidf("events %.40q: want %s", name, strings.Join(offered, ", "))
		}
		types |= 1 << slices.Index(eventTypes, name)
	}
	if types == 0 {
		return nil, invalidf("events: want at least one of %s", strings.Join(offered, ", "))
	}
	return &types, nil
}

// decodeWebhook decodes and checks the settings of a webhook. more are additional fields.
func (s *Server) decodeWebhook(ctx context.Context, c echo.Context, body []byte, null nulls, more ...field) (*pb.PutWebhook, error) {
	op := &pb.PutWebhook{}
	var events *[]string
	var interval *string
	err := decodeObject(body, null, append(more,
		field{"url", &op.Url, wantString},
		field{"name", &op.Name, wantString},
		field{"events", &events, wantStrings},
		field{"domain", &op.Domain, wantString},
		field{"visits_interval", &interval, wantDuration},
		field{"batch_size", &op.BatchSize, "a whole number above 0"},
		field{"paused", &op.Paused, wantBool})...)
	if err != nil {
		return nil, err
	}
	if op.Url != nil {
		if err := s.checkReceiver(*op.Url); err != nil {
			return nil, refusef(kindInvalidURL, "%v", err)
		}
	}
	if name := op.GetName(); utf8.RuneCountInString(name) > maxWebhookName || strings.ContainsFunc(name, unicode.IsControl) {
		return nil, invalidf("name: want at most %d characters and no control characters", maxWebhookName)
	}
	if op.BatchSize != nil && (*op.BatchSize < 1 || *op.BatchSize > fsm.MaxWebhookBatch) {
		return nil, invalidf("batch_size: want 1 to %d", fsm.MaxWebhookBatch)
	}
	if events != nil {
		if op.Types, err = parseSubscribed(*events); err != nil {
			return nil, err
		}
	}
	if interval != nil {
		ms, err := secondsBetween("visits_interval", *interval, fsm.MinWebhookInterval, fsm.MaxWebhookInterval)
		if op.Interval = &ms; err != nil {
			return nil, err
		}
	}
	if op.GetDomain() != "" {
		err = s.chooseDomain(ctx, c, *op.Domain)
		op.Domain = new(domainOf(c))
	}
	return op, err
}

// checkReceiver checks the URL of a webhook.
func (s *Server) checkReceiver(raw string) error {
	if _, err := parseTarget(raw); err != nil {
		return err
	}
	u, err := url.Parse(raw)
	if err != nil {
		return errors.Unwrap(err) // without the URL
	}
	return s.webhooks.guard.CheckHost(u.Hostname())
}

// secondsBetween parses a duration of whole seconds, and returns it in milliseconds.
func secondsBetween(name, text string, least, most time.Duration) (int64, error) {
	d, err := time.ParseDuration(text)
	if err != nil || d < least || d > most || d%time.Second != 0 {
		return 0, invalidf("%s %.40q: want %s to %s, in whole seconds", name, text, briefDuration(least), briefDuration(most))
	}
	return d.Milliseconds(), nil
}

// decodeRotation decodes a request for a new secret. The body may be empty.
func decodeRotation(body []byte) (op *pb.PutWebhook, err error) {
	var secret *string
	overlap := "24h"
	if len(body) > 0 {
		if err := decodeObject(body, nullIsAbsent, field{"secret", &secret, wantString}, field{"overlap", &overlap, wantDuration}); err != nil {
			return nil, err
		}
	}
	op = &pb.PutWebhook{}
	if op.Overlap, err = secondsBetween("overlap", overlap, 0, fsm.MaxWebhookOverlap); err != nil {
		return nil, err
	}
	op.Secret, err = webhookSecret(secret)
	return op, err
}

// webhookSecret parses a secret, or returns a random one if text is nil.
func webhookSecret(text *string) ([]byte, error) {
	if text == nil {
		secret := make([]byte, newSecret)
		_, err := rand.Read(secret)
		return secret, err
	}
	encoded, ok := strings.CutPrefix(*text, secretPrefix)
	secret, err := base64.StdEncoding.DecodeString(encoded)
	if !ok || err != nil || len(secret) < minSecret || len(secret) > maxSecret {
		return nil, invalidf("secret: want %s and %d to %d random bytes in base64, or leave it out to get one", secretPrefix, minSecret, maxSecret)
	}
	return secret, nil
}

func formatSecret(secret []byte) string {
	return secretPrefix + base64.StdEncoding.EncodeToString(secret)
}
