package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/display"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/remote"
	"github.com/kgs-cluster/kgs/httpapi/client"
)

func newWebhooks() *cobra.Command {
	f := &remote.Flags{}
	return f.Register(cli.NewGroup("webhooks", "Send link changes and visit counts to other services",
		newWebhookCreate(f), newWebhookList(f), newWebhookGet(f), newWebhookUpdate(f), newWebhookTest(f),
		newWebhookPause(f), newWebhookResume(f), newWebhookRotate(f), newWebhookDiscard(f), newWebhookDelete(f)))
}

// addWebhookFlags adds the flags that create and update share.
func addWebhookFlags(cmd *cobra.Command, w *client.NewWebhook) {
	flags := cmd.Flags()
	flags.StringVar(&w.Name, "name", "", "a `NAME` for people")
	flags.StringSliceVar(&w.Events, "events", nil, "`TYPE,...` of link.created, link.changed, link.deleted, visits.counted, code.redeemed and code.undone")
	flags.StringVar(&w.Domain, "domain", "", "only the links of this `DOMAIN`; '*' for all")
	flags.DurationVar(&w.VisitsInterval, "visits-interval", 0, "how often visit counts are sent, 10s to 24h")
	flags.IntVar(&w.BatchSize, "batch-size", 0, "maximum number of events in a request, 1 to 1000; above 1, every request is a batch")
	headerFile := flags.String("header-file", "", "`FILE` with secret headers for the receiver, or - for stdin; one 'Name: value' per line")
	cmd.PreRunE = func(cmd *cobra.Command, _ []string) (err error) {
		if flags.Changed("visits-interval") && w.VisitsInterval == 0 { // the client would leave out a zero
			return cli.UsageError(cmd, "--visits-interval 0: want 10s to 24h")
		}
		if flags.Changed("batch-size") && w.BatchSize == 0 {
			return cli.UsageError(cmd, "--batch-size 0: want 1 to 1000")
		}
		if flags.Changed("header-file") {
			if w.Headers, err = readHeaders(cmd, *headerFile); err != nil {
				return cli.Local(fmt.Errorf("--header-file: %w", err))
			}
		}
		return nil
	}
}

// readHeaders reads the headers of a webhook. Its errors do not quote the file, which is secret.
func readHeaders(cmd *cobra.Command, path string) (map[string]string, error) {
	text, err := cli.ReadSecret(cmd, path)
	if err != nil {
		return nil, err
	}

	headers := map[string]string{}
	for line := range strings.Lines(text) {
		name, value, ok := strings.Cut(strings.TrimSpace(line), ":")
		if name == "" && !ok {
			continue
		}
		if _, twice := headers[name]; !ok || twice {
			return nil, errors.New("want one line for each header, such as 'Authorization: Bearer TOKEN'")
		}
		headers[name] = value
	}

	return headers, nil
}

// addSecretFlag adds --secret-file to a command that has its RunE. Other users can see
// arguments, so no flag takes the secret itself. Without the flag, the command prints a random secret.
func addSecretFlag(cmd *cobra.Command, secret *string) *cobra.Command {
	path := cmd.Flags().String("secret-file", "", "`FILE` with the secret, which starts with whsec_ (default: a random secret)")
	run := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if cmd.Flags().Changed("secret-file") {
			var err error
			if *secret, err = cli.ReadSecret(cmd, *path); err != nil {
				return fmt.Errorf("--secret-file: %w", err)
			}
		} else if err := cli.KeepOutputPrivate(cmd); err != nil {
			return err
		}
		return run(cmd, args)
	}
	return cmd
}

// forWebhook gives a command its action, and the id of a webhook as its argument.
func forWebhook(f *remote.Flags, cmd *cobra.Command, do remote.Action) *cobra.Command {
	cmd.Args, cmd.ValidArgsFunction = cli.Args("ID"), f.CompleteFirst(completeWebhooks)
	cmd.RunE = f.Run(do)
	return cmd
}

func completeWebhooks(ctx context.Context, s *remote.Session) (ids []cobra.Completion, err error) {
	hooks, err := s.Webhooks(ctx)
	for _, w := range hooks {
		ids = append(ids, cobra.CompletionWithDesc(w.ID, w.Name))
	}
	return ids, err
}

type createdWebhook struct {
	client.Webhook
	creation
}

func newWebhookCreate(f *remote.Flags) *cobra.Command {
	var w client.NewWebhook
	cmd := &cobra.Command{
		Use:   "create URL",
		Short: "Create a webhook; its secret is shown only once",
		Long: `Create a webhook. From now on, the cluster posts events to the URL: in order, at least once,
and signed as Standard Webhooks specifies. The secret is shown only once.

By default, the webhook gets the changes of all links, one per request. With visits.counted,
it gets visit counts every minute. Private addresses need 'kgs serve --webhook-allow'.
If the receiver needs a header such as Authorization, put it into a file for --header-file.`,
		Example: `  kgs webhooks create https://crm.example/kgs --name crm
  kgs webhooks create https://stats.example/kgs --events visits.counted --visits-interval 1h`,
		Args: cli.Args("URL"),
		RunE: f.Run(func(ctx context.Context, s *remote.Session, args []string) error {
			w.URL = args[0]
			hook, err := s.CreateWebhook(ctx, w)
			if err != nil {
				return err
			}

			outcome := creation{Created: !hook.Existed}
			if w.IfNotExists {
				outcome.note(s, "webhook", hook.ID)
			}
			return s.Out.Print(createdWebhook{hook, outcome}, func(t *display.Table) { webhookRows(t, hook) })
		}),
	}

	addWebhookFlags(cmd, &w)
	cmd.Flags().BoolVar(&w.Paused, "paused", false, "keep the events until 'kgs webhooks resume'")
	cmd.Flags().BoolVar(&w.IfNotExists, "if-not-exists", false, "create none if a webhook has the URL or the name; succeed if that one has the given settings")
	return addSecretFlag(cmd, &w.Secret)
}

func newWebhookList(f *remote.Flags) *cobra.Command {
	return &cobra.Command{
		Use:     "list",
		Short:   "List webhooks with their state and backlog",
		Example: `  kgs webhooks list`,
		Args:    cli.Args(),
		RunE:    f.Run(remote.ShowList("webhooks", webhookTable, (*client.Client).Webhooks)),
	}
}

func webhookTable(t *display.Table, hooks []client.Webhook) {
	t.Head("ID", "NAME", "STATE", "BACKLOG", "URL", "ERROR")
	for _, w := range hooks {
		if w.Failures == 0 {
			w.LastError = ""
		}
		t.Row(w.ID, display.Free(w.Name), webhookState(w), w.Backlog, display.Free(w.URL), display.Free(w.LastError))
	}
}

func newWebhookGet(f *remote.Flags) *cobra.Command {
	return forWebhook(f, &cobra.Command{
		Use:     "get ID",
		Short:   "Show a webhook's settings, backlog and last error",
		Example: `  kgs webhooks get ID`,
	}, remote.Show(webhookRows, func(ctx context.Context, s *remote.Session, args []string) (client.Webhook, error) {
		return s.Webhook(ctx, args[0])
	}))
}

func newWebhookUpdate(f *remote.Flags) *cobra.Command {
	var w client.NewWebhook
	cmd := &cobra.Command{
		Use:     "update ID",
		Short:   "Change a webhook; it keeps its backlog and secret",
		Example: `  kgs webhooks update ID --url https://crm.example/v2/kgs --batch-size 100`,
	}

	cmd.Flags().StringVar(&w.URL, "url", "", "`URL` of the receiver")
	addWebhookFlags(cmd, &w)
	noHeaders := cmd.Flags().Bool("no-headers", false, "remove the headers")
	forWebhook(f, cmd, remote.Show(webhookRows, func(ctx context.Context, s *remote.Session, args []string) (client.Webhook, error) {
		if *noHeaders {
			w.Headers = map[string]string{}
		}
		return s.UpdateWebhook(ctx, args[0], client.WebhookChanges{
			URL:            ifGiven(cmd.Flags(), "url", &w.URL),
			Name:           ifGiven(cmd.Flags(), "name", &w.Name),
			Domain:         ifGiven(cmd.Flags(), "domain", &w.Domain),
			Events:         w.Events,
			VisitsInterval: w.VisitsInterval,
			BatchSize:      w.BatchSize,
			Headers:        w.Headers,
		})
	}))

	cmd.Args = cobra.MatchAll(cmd.Args, func(cmd *cobra.Command, _ []string) error {
		if flags := []string{"url", "name", "events", "domain", "visits-interval", "batch-size", "header-file", "no-headers"}; !slices.ContainsFunc(flags, cmd.Flags().Changed) {
			return cli.UsageError(cmd, "nothing to change: set one of --%s", strings.Join(flags, ", --"))
		}
		if *noHeaders && cmd.Flags().Changed("header-file") {
			return cli.UsageError(cmd, "want either --header-file or --no-headers")
		}
		return nil
	})

	return cmd
}

// webhookTestTimeout is the default of --timeout for a test. The client gives a node half of
// the time, and a receiver may take 15 s.
const webhookTestTimeout = 40 * time.Second

func newWebhookTest(f *remote.Flags) *cobra.Command {
	return forWebhook(f, &cobra.Command{
		Use:   "test ID",
		Short: "Send a test event",
		Long: `Send an event of the type webhook.test, even if the webhook is paused or has a backlog. The
node that gets this request sends it, so --addr can test each node. If the receiver does not
accept the event, the exit code is 2. It has 15s to answer, or half of a given --timeout if
that is less.`,
		Example: `  kgs webhooks test ID`,
		PreRun:  func(cmd *cobra.Command, _ []string) { f.Timeout = f.TimeoutOr(cmd, webhookTestTimeout) },
	}, func(ctx context.Context, s *remote.Session, args []string) error {
		test, err := s.TestWebhook(ctx, args[0])
		if err != nil {
			return err
		}

		err = s.Out.Print(test, func(t *display.Table) {
			t.Row("sent by", test.Node)
			t.RowIf(test.Status != 0, "status", test.Status)
			t.Row("took", (time.Duration(test.DurationMS) * time.Millisecond).String())
		})
		if err == nil && !test.Delivered {
			err = fmt.Errorf("not delivered: %s", test.Error)
		}
		return err
	})
}

func newWebhookPause(f *remote.Flags) *cobra.Command {
	return forWebhook(f, &cobra.Command{
		Use:     "pause ID",
		Short:   "Stop deliveries; events wait in the backlog",
		Example: `  kgs webhooks pause ID`,
	}, remote.Show(webhookRows, func(ctx context.Context, s *remote.Session, args []string) (client.Webhook, error) {
		return s.UpdateWebhook(ctx, args[0], client.WebhookChanges{Paused: new(true)})
	}))
}

func newWebhookResume(f *remote.Flags) *cobra.Command {
	return forWebhook(f, &cobra.Command{
		Use:     "resume ID",
		Short:   "Resume a paused webhook, or retry a failing one now",
		Example: `  kgs webhooks resume ID`,
	}, remote.Show(webhookRows, func(ctx context.Context, s *remote.Session, args []string) (client.Webhook, error) {
		return s.UpdateWebhook(ctx, args[0], client.WebhookChanges{Paused: new(false)})
	}))
}

func newWebhookRotate(f *remote.Flags) *cobra.Command {
	var secret string
	cmd := &cobra.Command{
		Use:     "rotate ID",
		Short:   "Replace the secret; the new one is shown only once",
		Example: `  kgs webhooks rotate ID --overlap 1h`,
	}
	overlap := cmd.Flags().Duration("overlap", 24*time.Hour, "how long requests are also signed with the previous secret, up to 720h")
	forWebhook(f, cmd, remote.Show(webhookRows, func(ctx context.Context, s *remote.Session, args []string) (client.Webhook, error) {
		return s.RotateWebhookSecret(ctx, args[0], secret, *overlap)
	}))
	return addSecretFlag(cmd, &secret)
}

func newWebhookDiscard(f *remote.Flags) *cobra.Command {
	cmd := &cobra.Command{
		Use:     "discard-backlog ID",
		Short:   "Drop the waiting events; the receiver is told of the gap",
		Example: `  kgs webhooks discard-backlog ID`,
	}

	question := cli.NewQuestion(cmd)
	return forWebhook(f, cmd, remote.Show(webhookRows, func(ctx context.Context, s *remote.Session, args []string) (client.Webhook, error) {
		if err := confirmWebhook(ctx, s, question, args[0], "Drop them for good?"); err != nil {
			return client.Webhook{}, err
		}
		return s.DiscardWebhookBacklog(ctx, args[0])
	}))
}

func newWebhookDelete(f *remote.Flags) *cobra.Command {
	cmd := &cobra.Command{
		Use:     "delete ID",
		Short:   "Delete a webhook and its backlog",
		Example: `  kgs webhooks delete ID`,
	}

	question := cli.NewQuestion(cmd)
	return forWebhook(f, cmd, func(ctx context.Context, s *remote.Session, args []string) error {
		if err := confirmWebhook(ctx, s, question, args[0], "Delete it for good, with its secret and its backlog?"); err != nil {
			return err
		}
		err := s.DeleteWebhook(ctx, args[0])
		return s.Confirm(err, "deleted %s", args[0])
	})
}

// confirmWebhook shows the receiver and the backlog of a webhook and asks, if the question is due.
func confirmWebhook(ctx context.Context, s *remote.Session, question *cli.Question, id, prompt string) error {
	if !question.IsDue() {
		return nil
	}

	w, err := s.Webhook(ctx, id)
	if err != nil {
		return err
	}
	fmt.Fprintf(s.Stderr, "Webhook %s has %s waiting for %s.\n", w.ID, display.Plural(int(w.Backlog), "event"), display.Printable(w.URL))
	return question.Ask(prompt, "nothing was changed")
}

func webhookRows(t *display.Table, w client.Webhook) {
	t.Row("id", w.ID)
	t.RowIf(w.Secret != "", "secret", w.Secret)
	t.RowIf(w.OldSecretUntil.After(time.Now()), "old secret until", display.Time(w.OldSecretUntil))
	t.RowIf(w.Name != "", "name", w.Name)
	t.Row("url", w.URL)
	t.Row("events", strings.Replace(strings.Join(w.Events, ", "), "visits.counted", "visits.counted every "+w.VisitsInterval, 1))
	t.RowIf(w.Domain != "", "domain", w.Domain)
	t.RowIf(len(w.HeaderNames) > 0, "headers", strings.Join(w.HeaderNames, ", "))
	t.Row("batch size", w.BatchSize)
	t.Row("state", webhookState(w))
	t.Row("backlog", w.Backlog)
	t.RowIf(w.Backlog > 0, "backlog since", display.Time(w.BacklogSince))
	t.Row("delivered", w.Delivered)
	t.RowIf(w.Delivered > 0, "last delivery", display.Time(w.LastDeliveryAt))
	t.RowIf(w.Dropped > 0, "dropped", w.Dropped)
	t.RowIf(w.LastError != "", "last error", display.Time(w.LastErrorAt)+": "+w.LastError)
	t.RowIf(!w.RetryAt.IsZero(), "next attempt", display.Time(w.RetryAt))
}

func webhookState(w client.Webhook) string {
	state := w.State
	if w.PausedBy != "" {
		state += " by " + w.PausedBy
	}
	if w.BacklogFull {
		state += ", dropping events"
	}
	return state
}
