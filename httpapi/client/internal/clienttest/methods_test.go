package clienttest

import (
	"context"
	"fmt"
	"io"
	"iter"
	"slices"
	"strings"
	"time"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/httpapi/client"
)

// methods calls each method of a Client that sends requests.
var methods = map[string]func(context.Context, *client.Client) error{
	"Take": func(ctx context.Context, c *client.Client) error { return second(c.Take(ctx, "", 1)) },
	"Return": func(ctx context.Context, c *client.Client) error {
		return second(c.Return(ctx, "AQ", []string{"k"}))
	},
	"Inspect":   func(ctx context.Context, c *client.Client) error { return second(c.Inspect(ctx, "", "aB3xZ9")) },
	"GetLink":   func(ctx context.Context, c *client.Client) error { return second(c.GetLink(ctx, "mine")) },
	"LinkStats": func(ctx context.Context, c *client.Client) error { return second(c.LinkStats(ctx, "mine")) },
	"ListLinks": func(ctx context.Context, c *client.Client) error {
		return second(c.ListLinks(ctx, client.LinkQuery{}))
	},
	"Resolve":    func(ctx context.Context, c *client.Client) error { return second(c.Resolve(ctx, "mine")) },
	"DeleteLink": func(ctx context.Context, c *client.Client) error { return c.DeleteLink(ctx, "old") },
	"Keyspaces":  func(ctx context.Context, c *client.Client) error { return second(c.Keyspaces(ctx)) },
	"Keyspace":   func(ctx context.Context, c *client.Client) error { return second(c.Keyspace(ctx, "default")) },
	"Visits": func(ctx context.Context, c *client.Client) error {
		return second(c.Visits(ctx, "", client.VisitQuery{}))
	},
	"LinkVisits": func(ctx context.Context, c *client.Client) error {
		return second(c.LinkVisits(ctx, "mine", client.VisitQuery{}))
	},
	"UnknownVisits": func(ctx context.Context, c *client.Client) error {
		return second(c.UnknownVisits(ctx, client.VisitQuery{}))
	},
	"TopLinks": func(ctx context.Context, c *client.Client) error {
		return second(c.TopLinks(ctx, "", client.VisitQuery{}, 0))
	},
	"VisitedLinkPages": func(ctx context.Context, c *client.Client) (err error) {
		for _, err = range c.VisitedLinkPages(ctx, "", client.VisitQuery{}) {
		}
		return err
	},
	"DeleteLinkVisits": func(ctx context.Context, c *client.Client) error {
		return second(c.DeleteLinkVisits(ctx, "mine"))
	},
	"DeleteUnknownVisits": func(ctx context.Context, c *client.Client) error {
		return second(c.DeleteUnknownVisits(ctx))
	},
	"Join": func(ctx context.Context, c *client.Client) error {
		return c.Join(ctx, client.NewNode{ID: "n4", Cluster: "h:1"})
	},
	"Remove":   func(ctx context.Context, c *client.Client) error { return c.Remove(ctx, "n4", false) },
	"Init":     func(ctx context.Context, c *client.Client) error { return c.Init(ctx) },
	"Readmit":  func(ctx context.Context, c *client.Client) error { return c.Readmit(ctx, "n4") },
	"Transfer": func(ctx context.Context, c *client.Client) error { return second(c.Transfer(ctx, "")) },
	"SetClock": func(ctx context.Context, c *client.Client) error { return second(c.SetClock(ctx)) },
	"Tokens":   func(ctx context.Context, c *client.Client) error { return second(c.Tokens(ctx)) },
	"Self":     func(ctx context.Context, c *client.Client) error { return second(c.Self(ctx)) },
	"TokenSource": func(ctx context.Context, c *client.Client) error {
		return second(c.TokenSource(ctx))
	},
	"CreateToken": func(ctx context.Context, c *client.Client) error {
		return second(c.CreateToken(ctx, client.NewToken{Role: "read"}))
	},
	"RegisterToken": func(ctx context.Context, c *client.Client) error {
		return second(c.RegisterToken(ctx, fsm.NewToken(), client.NewToken{Role: "read"}))
	},
	"RevokeToken":  func(ctx context.Context, c *client.Client) error { return c.RevokeToken(ctx, "missing0") },
	"Backup":       func(ctx context.Context, c *client.Client) error { return c.Backup(ctx, io.Discard) },
	"BackupHeader": func(ctx context.Context, c *client.Client) error { return second(c.BackupHeader(ctx)) },
	"Restore": func(ctx context.Context, c *client.Client) error {
		return second(c.Restore(ctx, strings.NewReader("x"), 1, 0))
	},
	"StartRestore": func(ctx context.Context, c *client.Client) error {
		return second(c.StartRestore(ctx, strings.NewReader("x"), 1, 0))
	},
	"RestoreJobs": func(ctx context.Context, c *client.Client) error { return second(c.RestoreJobs(ctx)) },
	"RestoreJob":  func(ctx context.Context, c *client.Client) error { return second(c.RestoreJob(ctx, "missing")) },
	"WaitRestore": func(ctx context.Context, c *client.Client) error {
		return second(c.WaitRestore(ctx, "missing"))
	},
	"CancelRestore": func(ctx context.Context, c *client.Client) error {
		return c.CancelRestore(ctx, "missing")
	},
	"ClusterStatus": func(ctx context.Context, c *client.Client) error {
		return second(c.ClusterStatus(ctx))
	},
	"CreateLink": func(ctx context.Context, c *client.Client) error {
		return second(c.CreateLink(ctx, client.NewLink{URL: "https://a.example/"}))
	},
	"CreateLinks": func(ctx context.Context, c *client.Client) error { // too large for two nodes at once
		links := slices.Repeat([]client.NewLink{{URL: "https://a.example/" + strings.Repeat("x", 1000)}}, 100)
		return second(c.CreateLinks(ctx, links))
	},
	"PreviewLinks": func(ctx context.Context, c *client.Client) error {
		return second(c.PreviewLinks(ctx, []client.NewLink{{URL: "https://a.example/", Alias: "mine"}}))
	},
	"ChangeLinks": func(ctx context.Context, c *client.Client) error {
		return second(c.ChangeLinks(ctx, []client.KeyedChange{{Key: "mine", LinkChange: client.LinkChange{Title: new("t")}}}))
	},
	"UpdateLink": func(ctx context.Context, c *client.Client) error {
		return second(c.UpdateLink(ctx, "mine", client.LinkChange{Title: new(string)}))
	},
	"CreateKeyspace": func(ctx context.Context, c *client.Client) error {
		return second(c.CreateKeyspace(ctx, client.NewKeyspace{Name: "more", Alphabet: "base62", Length: 8}))
	},
	"AllKeyspaces": func(ctx context.Context, c *client.Client) error {
		return second(c.AllKeyspaces(ctx))
	},
	"Resume": func(ctx context.Context, c *client.Client) error {
		return second(c.Resume(ctx))
	},
	"ResumeRolledBack": func(ctx context.Context, c *client.Client) error {
		return second(c.ResumeRolledBack(ctx, 0))
	},
	"Compact": func(ctx context.Context, c *client.Client) error {
		// It sends requests until the members are done, so one answer is enough here.
		polling, stop := context.WithCancel(ctx)
		defer stop()

		answered := false
		_, err := c.Compact(polling, func(client.Compaction) {
			answered = true
			stop()
		})
		if answered {
			return nil
		}
		return err
	},
	"Reach": func(ctx context.Context, c *client.Client) error {
		return second(c.Reach(ctx, "spring"))
	},
	"WaitForVisits": func(ctx context.Context, c *client.Client) error {
		return c.WaitForVisits(ctx)
	},
	"ConfirmKeyspaces": func(ctx context.Context, c *client.Client) error {
		return second(c.ConfirmKeyspaces(ctx))
	},
	"UpdateKeyspace": func(ctx context.Context, c *client.Client) error {
		return second(c.UpdateKeyspace(ctx, "default", client.KeyspaceChanges{Grow: new(bool)}))
	},
	"Domains": func(ctx context.Context, c *client.Client) error {
		return second(c.Domains(ctx))
	},
	"Domain": func(ctx context.Context, c *client.Client) error {
		return second(c.Domain(ctx, client.DefaultDomain))
	},
	"InDomain": func(ctx context.Context, c *client.Client) error {
		return second(c.InDomain(client.DefaultDomain).Resolve(ctx, "mine"))
	},
	"AddDomain": func(ctx context.Context, c *client.Client) error {
		return second(c.AddDomain(ctx, "go.example", client.DomainTargets{}))
	},
	"UpdateDomain": func(ctx context.Context, c *client.Client) error {
		return second(c.UpdateDomain(ctx, "missing.example", client.DomainTargets{RootURL: new("")}))
	},
	"DeleteDomain": func(ctx context.Context, c *client.Client) error {
		return c.DeleteDomain(ctx, "missing.example")
	},
	"ListDomains": func(ctx context.Context, c *client.Client) error { return second(c.ListDomains(ctx)) },
	"ForgetHost": func(ctx context.Context, c *client.Client) error {
		return c.ForgetHost(ctx, "missing.example")
	},
	"CreateWebhook": func(ctx context.Context, c *client.Client) error {
		return second(c.CreateWebhook(ctx, client.NewWebhook{URL: "https://a.example/", VisitsInterval: time.Hour}))
	},
	"Webhooks": func(ctx context.Context, c *client.Client) error {
		return second(c.Webhooks(ctx))
	},
	"Webhook": func(ctx context.Context, c *client.Client) error {
		return second(c.Webhook(ctx, "missing"))
	},
	"UpdateWebhook": func(ctx context.Context, c *client.Client) error {
		return second(c.UpdateWebhook(ctx, "missing", client.WebhookChanges{VisitsInterval: time.Hour}))
	},
	"RotateWebhookSecret": func(ctx context.Context, c *client.Client) error {
		return second(c.RotateWebhookSecret(ctx, "missing", "", 0))
	},
	"DiscardWebhookBacklog": func(ctx context.Context, c *client.Client) error {
		return second(c.DiscardWebhookBacklog(ctx, "missing"))
	},
	"DeleteWebhook": func(ctx context.Context, c *client.Client) error {
		return c.DeleteWebhook(ctx, "missing")
	},
	"TestWebhook": func(ctx context.Context, c *client.Client) error {
		return second(c.TestWebhook(ctx, "missing"))
	},
	"KeyRows": func(ctx context.Context, c *client.Client) error {
		return second(c.KeyRows(ctx, "default", client.UsedKeys, 1, ""))
	},
	"Ready": func(ctx context.Context, c *client.Client) error {
		_, _, err := c.Ready(ctx)
		return err
	},
	"Watch": func(ctx context.Context, c *client.Client) error {
		err := c.Watch(ctx, "", func(client.Event) error { return errEnough })
		if err == errEnough {
			return nil
		}
		return err
	},
	"WatchLinks": func(ctx context.Context, c *client.Client) error {
		err := c.WatchLinks(ctx, "", client.LinkHandler{Checkpoint: func(string) error { return errEnough }})
		if err == errEnough {
			return nil
		}
		return err
	},
	"Links": func(ctx context.Context, c *client.Client) error { return firstError(c.Links(ctx, client.LinkQuery{})) },
	"LinkPages": func(ctx context.Context, c *client.Client) error {
		return firstError(c.LinkPages(ctx, client.LinkQuery{}))
	},
	"KeyRowPages": func(ctx context.Context, c *client.Client) error {
		return firstError(c.KeyRowPages(ctx, "default", client.UsedKeys, 1))
	},
	"DeleteLinks": func(ctx context.Context, c *client.Client) error {
		return second(c.DeleteLinks(ctx, client.Bulk{LinkFilter: client.LinkFilter{Tag: "t"}}))
	},
	"UpdateLinks": func(ctx context.Context, c *client.Client) error {
		return second(c.UpdateLinks(ctx, client.Bulk{LinkFilter: client.LinkFilter{Tag: "t"}}, client.BulkChange{AddTags: []string{"u"}}))
	},
	"RenameTag": func(ctx context.Context, c *client.Client) error {
		return second(c.RenameTag(ctx, "t", "u", client.Bulk{}))
	},
	"DeleteTag": func(ctx context.Context, c *client.Client) error {
		return second(c.DeleteTag(ctx, "t", client.Bulk{}))
	},
	"ListTags": func(ctx context.Context, c *client.Client) error {
		return second(c.ListTags(ctx, client.TagQuery{}))
	},
	"TagPages": func(ctx context.Context, c *client.Client) error {
		return firstError(c.TagPages(ctx, client.TagQuery{}))
	},
	"DeleteLinkIfVersion": func(ctx context.Context, c *client.Client) error {
		return c.DeleteLinkIfVersion(ctx, "missing", 1)
	},
	"Verify": func(ctx context.Context, c *client.Client) error {
		return second(c.Verify(ctx, "v", "code"))
	},
	"Redeem": func(ctx context.Context, c *client.Client) error {
		return second(c.Redeem(ctx, "v", "code", "order"))
	},
	"Undo": func(ctx context.Context, c *client.Client) error {
		return second(c.Undo(ctx, "v", "code", "order"))
	},
	"RevokeCode": func(ctx context.Context, c *client.Client) error {
		return second(c.RevokeCode(ctx, "v", "code"))
	},
	"RevokeTake": func(ctx context.Context, c *client.Client) error {
		return second(c.RevokeTake(ctx, "v", "1"))
	},
	"Exclude": func(ctx context.Context, c *client.Client) error {
		return second(c.Exclude(ctx, "v", []string{"k"}))
	},
	"ExcludeWith": func(ctx context.Context, c *client.Client) error {
		return second(c.ExcludeWith(ctx, "v", []string{"k"}, client.ExcludeOptions{}))
	},
	"UpdateTake": func(ctx context.Context, c *client.Client) error {
		return second(c.UpdateTake(ctx, "v", "1", client.TakeChanges{NoExpiry: true}))
	},
	"Takes": func(ctx context.Context, c *client.Client) error {
		return firstError(c.Takes(ctx, "v", ""))
	},
	"Codes": func(ctx context.Context, c *client.Client) error {
		return firstError(c.Codes(ctx, "v", client.CodeQuery{}))
	},
	"Labels": func(ctx context.Context, c *client.Client) error {
		return firstError(c.Labels(ctx, "v"))
	},
	"Redemptions": func(ctx context.Context, c *client.Client) error {
		return firstError(c.Redemptions(ctx, "v", ""))
	},
	"RetryCertificate": func(ctx context.Context, c *client.Client) error {
		return second(c.RetryCertificate(ctx, "default"))
	},
	"SetRetention": func(ctx context.Context, c *client.Client) error {
		return second(c.SetRetention(ctx, client.Retention{KeepExpired: "90d"}, false))
	},
	"Retention": func(ctx context.Context, c *client.Client) error { return second(c.Retention(ctx)) },
	"RetargetLinks": func(ctx context.Context, c *client.Client) error {
		return second(c.RetargetLinks(ctx, client.Bulk{}, "https://old.example/", "https://new.example/"))
	},
	"NewPool": func(ctx context.Context, c *client.Client) error {
		pool, err := c.NewPool(client.PoolConfig{})
		if err != nil {
			return err
		}
		return second(pool.Take(ctx))
	},
}

// refusals lists the methods that a healthy node refuses, by the code of its answer. They run in
// any order, so they name things that never exist.
var refusals = map[string][]string{
	"already_initialized": {"Init"},
	"code_mistyped":       {"RevokeCode", "Redeem", "Undo"},
	"domain_not_found":    {"UpdateDomain", "DeleteDomain", "ForgetHost"},
	"invalid_backup":      {"Restore", "StartRestore"},
	"invalid_receipt":     {"Return"},
	"link_not_found":      {"DeleteLinkIfVersion"},
	"node_not_found":      {"Readmit", "Remove"},
	"not_supported":       {"RetryCertificate"},
	"refused":             {"Transfer", "Join"},
	"restore_not_found":   {"RestoreJob", "WaitRestore", "CancelRestore"},
	"take_not_found":      {"UpdateTake", "RevokeTake"},
	"token_not_found":     {"RevokeToken"},
	"webhook_not_found":   {"Webhook", "UpdateWebhook", "DeleteWebhook", "TestWebhook", "DiscardWebhookBacklog", "RotateWebhookSecret"},
}

// try calls a method, and returns nil if it gets the answer of a healthy node.
func try(ctx context.Context, name string, c *client.Client) error {
	err := methods[name](ctx, c)
	for code, names := range refusals {
		if !slices.Contains(names, name) {
			continue
		}
		if client.HasCode(err, code) {
			return nil
		}
		return fmt.Errorf("want the code %s, got: %w", code, err)
	}
	return err
}

func second[T any](_ T, err error) error { return err }

// firstError returns the error that comes with the first element, if there is one.
func firstError[T any](all iter.Seq2[T, error]) error {
	for _, err := range all {
		return err
	}
	return nil
}
