package httpapi

import (
	"strings"

	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/internal/router"
	"github.com/kgs-cluster/kgs/httpapi/internal/shortener/redirect"
	"github.com/kgs-cluster/kgs/httpapi/internal/shortener/shlink"
	"github.com/kgs-cluster/kgs/httpapi/internal/ui"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/access"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/health"
)

// The roles of the route table. Each role includes the ones above it. An editor has the routes
// of write, for the links of all owners.
const (
	public  = pb.Role_NO_ROLE
	read    = pb.Role_READ
	keyRole = pb.Role_KEYS
	write   = pb.Role_WRITE
	admin   = pb.Role_ADMIN
)

// How a route deals with domains; see access.Reach.
const (
	closed     = access.Closed
	neutral    = access.Neutral
	oneDomain  = access.OneDomain
	batch      = access.Batch
	anyDomains = access.AnyDomains
	spanning   = access.Spanning
)

// The query parameters of the routes that have many.
var (
	listParams = []string{
		"limit", "cursor", "order", "tag", "q", "search", "owner",
		"created_since", "created_before", "state", "include", "key", "after", "before",
	}

	rangeParams       = []string{"interval", "since", "before", "last", "tz", "bots"}
	visitParams       = append([]string{"format", "table"}, rangeParams...)
	allVisitParams    = append([]string{"tag"}, visitParams...)
	topLinkParams     = append([]string{"tag", "limit"}, rangeParams...)
	visitedLinkParams = append([]string{"tag", "limit", "cursor", "format"}, rangeParams...)
)

// route returns a line of the route table. pattern is a method and a path, role is the lowest role
// that may call the route, and params are the query parameters that it accepts.
//
// reach says how the route deals with the domains of links. A closed route refuses a token that is
// limited to a domain. A neutral route accepts such a token, but the client cannot select a domain.
// The other routes have the query parameter "domain" for that; see access.Reach.
func route(pattern string, role pb.Role, reach access.Reach, handler router.Handler, params ...string) router.Route {
	method, path, _ := strings.Cut(pattern, " ")
	return router.Route{
		Method:  method,
		Path:    path,
		Role:    role,
		Reach:   reach,
		Handler: handler,
		Params:  params,
	}
}

// probe returns a line of the route table for a health check.
func probe(path string, handler router.Handler) router.Route {
	r := route("GET "+path, public, closed, handler)
	r.IsProbe = true
	return r
}

// routes is the route table: who may call each route, in which domains, and with which parameters.
func (s *Server) routes() []router.Route {
	return []router.Route{
		// Shlink's API.
		route("GET /rest/v3/short-urls", read, spanning, s.shlink.List),
		route("POST /rest/v3/short-urls", write, oneDomain, s.shlink.Create),
		route("GET /rest/v3/short-urls/:key", read, oneDomain, s.shlink.Get),
		route("PATCH /rest/v3/short-urls/:key", write, oneDomain, s.shlink.Update),
		route("DELETE /rest/v3/short-urls/:key", write, oneDomain, s.links.Delete),
		route("GET /rest/v3/short-urls/:key/redirect-rules", read, oneDomain, s.shlink.Rules),
		route("POST /rest/v3/short-urls/:key/redirect-rules", write, oneDomain, s.shlink.SetRules),
		route("GET /rest/v3/short-urls/:key/visits", read, oneDomain, shlink.NoSingleVisits),
		route("DELETE /rest/v3/short-urls/:key/visits", write, oneDomain, s.reports.DeleteLinkVisits),

		route("GET /rest/v3/tags", read, spanning, s.shlink.Tags),
		route("GET /rest/v3/tags/stats", read, spanning, s.shlink.TagStats),
		route("GET /rest/v3/tags/:tag/visits", read, closed, shlink.NoSingleVisits),
		route("PUT /rest/v3/tags", write, spanning, s.shlink.RenameTag),
		route("DELETE /rest/v3/tags", write, spanning, s.shlink.DeleteTags),

		route("GET /rest/v3/visits", read, spanning, s.shlink.Visits),
		route("GET /rest/v3/visits/non-orphan", read, closed, shlink.NoSingleVisits),
		route("GET /rest/v3/visits/orphan", read, spanning, shlink.NoSingleVisits),
		route("DELETE /rest/v3/visits/orphan", write, spanning, s.reports.DeleteUnknownVisits),

		route("GET /rest/v3/domains", read, neutral, s.shlink.Domains),
		route("GET /rest/v3/domains/:domain/visits", read, closed, shlink.NoSingleVisits),
		route("PATCH /rest/v3/domains/redirects", admin, closed, s.shlink.SetRedirects),

		route("GET /rest/v3/mercure-info", read, neutral, shlink.NoMercure),
		probe("/rest/v3/health", s.shlink.Health),
		probe("/rest/health", s.shlink.Health),

		// The API of kgs.
		route("POST /v1/keys", keyRole, neutral, s.keys.Take),
		route("POST /v1/keys/return", keyRole, neutral, s.keys.Return),
		route("POST /v1/keys/exclude", admin, closed, s.keys.Exclude),
		route("GET /v1/keys/:key", read, closed, s.keys.Inspect, "keyspace"),

		route("POST /v1/codes/verify", keyRole, closed, s.codes.Verify),
		route("POST /v1/codes/redeem", keyRole, closed, s.codes.Redeem),
		route("POST /v1/codes/undo", keyRole, closed, s.codes.Undo),
		route("POST /v1/codes/revoke", keyRole, closed, s.codes.Revoke),

		route("POST /v1/links", write, oneDomain, s.links.Create),
		route("GET /v1/links", read, anyDomains, s.links.List, listParams...),
		route("POST /v1/links/batch", write, batch, s.links.CreateBatch),
		route("POST /v1/links/batch/preview", write, batch, s.links.PreviewBatch),
		route("POST /v1/links/bulk/delete", write, anyDomains, s.links.BulkDelete),
		route("POST /v1/links/bulk/update", write, anyDomains, s.links.BulkUpdate),
		route("POST /v1/links/bulk/retarget", write, anyDomains, s.links.Retarget),
		route("GET /v1/links/:key", read, oneDomain, s.links.Get),
		route("GET /v1/links/:key/stats", read, oneDomain, s.reports.LinkSummary),
		route("PATCH /v1/links/:key", write, oneDomain, s.links.Update),
		route("DELETE /v1/links/:key", write, oneDomain, s.links.Delete, "if_version"),

		route("POST /v1/imports/rows", write, neutral, s.imports.Rows),
		route("POST /v1/imports/rejects", write, neutral, s.imports.Rejects),

		route("GET /v1/visits", read, anyDomains, s.reports.AllVisits, allVisitParams...),
		route("GET /v1/visits/top", read, anyDomains, s.reports.TopLinks, topLinkParams...),
		route("GET /v1/visits/links", read, anyDomains, s.reports.VisitedLinks, visitedLinkParams...),
		route("GET /v1/visits/unknown", read, anyDomains, s.reports.UnknownVisits, visitParams...),
		route("DELETE /v1/visits/unknown", write, anyDomains, s.reports.DeleteUnknownVisits),
		route("GET /v1/links/:key/visits", read, oneDomain, s.reports.LinkVisits, visitParams...),
		route("DELETE /v1/links/:key/visits", write, oneDomain, s.reports.DeleteLinkVisits),

		route("GET /v1/tags", read, anyDomains, s.links.ListTags, "limit", "cursor", "q"),
		route("POST /v1/tags/rename", write, anyDomains, s.links.RenameTag),
		route("POST /v1/tags/delete", write, anyDomains, s.links.DeleteTag),

		route("GET /v1/watch", read, anyDomains, s.links.Watch, "after"),

		route("GET /v1/domains", read, neutral, s.domains.List),
		route("POST /v1/domains", admin, neutral, s.domains.Create),
		route("GET /v1/domains/:name", read, neutral, s.domains.Get),
		route("PATCH /v1/domains/:name", admin, neutral, s.domains.Update),
		route("DELETE /v1/domains/:name", admin, neutral, s.domains.Delete),
		route("POST /v1/domains/:name/certificate/retry", admin, neutral, s.domains.RetryCertificate),
		route("GET /v1/tls/ask", public, closed, s.domains.Ask, "domain"),

		route("GET /v1/keyspaces", read, neutral, s.keys.ListSpaces, "all"),
		route("POST /v1/keyspaces", admin, neutral, s.keys.CreateSpace),
		route("GET /v1/keyspaces/:name", read, neutral, s.keys.GetSpace),
		route("PATCH /v1/keyspaces/:name", admin, neutral, s.keys.UpdateSpace),
		route("GET /v1/keyspaces/:name/history", read, closed, s.keys.History),
		route("GET /v1/keyspaces/:name/unused", read, closed, s.keys.UnusedRows, "limit", "cursor"),
		route("GET /v1/keyspaces/:name/used", read, closed, s.keys.UsedRows, "limit", "cursor"),
		route("GET /v1/keyspaces/:name/takes", read, closed, s.codes.Takes, "limit", "cursor", "label", "order"),
		route("PATCH /v1/keyspaces/:name/takes/:id", admin, closed, s.codes.UpdateTake),
		route("GET /v1/keyspaces/:name/labels", read, closed, s.codes.Labels, "limit", "cursor"),
		// This list reveals the codes themselves, which are secrets, so it needs more than the role
		// read.
		route("GET /v1/keyspaces/:name/redemptions", keyRole, closed, s.codes.Redemptions, "limit", "cursor", "label", "format"),

		route("GET /v1/cluster", read, neutral, s.members.Status),
		route("GET /v1/cluster/watch", read, neutral, s.members.Watch),
		route("POST /v1/cluster/nodes", admin, closed, s.members.Join),
		route("DELETE /v1/cluster/nodes/:id", admin, closed, s.members.Remove, "force"),
		route("POST /v1/cluster/nodes/:id/readmit", admin, closed, s.members.Readmit),
		route("POST /v1/cluster/transfer", admin, closed, s.members.Transfer),
		route("PUT /v1/cluster/clock", admin, closed, s.members.SetClock),
		route("GET /v1/cluster/retention", read, neutral, s.links.Retention),
		route("PUT /v1/cluster/retention", admin, closed, s.links.SetRetention),
		route("GET /v1/cluster/snapshot", admin, closed, s.backup.Save, "only"),
		route("PUT /v1/cluster/snapshot", admin, closed, s.backup.Restore, "floor"),
		route("GET /v1/cluster/restores", admin, closed, s.backup.ListJobs),
		route("GET /v1/cluster/restores/:id", admin, closed, s.backup.GetJob),
		route("DELETE /v1/cluster/restores/:id", admin, closed, s.backup.CancelJob),

		route("POST /v1/tokens", admin, closed, s.tokens.Create),
		route("GET /v1/tokens", admin, closed, s.tokens.List),
		route("GET /v1/tokens/self", read, neutral, s.tokens.Self),
		route("DELETE /v1/tokens/:id", admin, closed, s.tokens.Revoke),

		route("GET /v1/sign-in", public, closed, s.signIn.Offer),
		route("POST /v1/sign-in", public, closed, s.signIn.Start),
		route("POST /v1/sessions", public, closed, s.signIn.Finish),
		route("DELETE /v1/sessions/self", read, neutral, s.signIn.SignOut),

		route("POST /v1/webhooks", admin, closed, s.webhooks.Create),
		route("GET /v1/webhooks", admin, closed, s.webhooks.List),
		route("GET /v1/webhooks/:id", admin, closed, s.webhooks.Get),
		route("PATCH /v1/webhooks/:id", admin, closed, s.webhooks.Update),
		route("DELETE /v1/webhooks/:id", admin, closed, s.webhooks.Delete),
		route("POST /v1/webhooks/:id/test", admin, closed, s.webhooks.Test),
		route("POST /v1/webhooks/:id/rotate", admin, closed, s.webhooks.Rotate),
		route("DELETE /v1/webhooks/:id/backlog", admin, closed, s.webhooks.DiscardBacklog),

		probe("/livez", health.Live),
		probe("/readyz", s.health.Ready),
		probe("/readyz/redirects", s.health.RedirectsReady),
		// Monitors try /health and /healthz.
		probe("/health", s.health.RedirectsReady),
		probe("/healthz", s.health.RedirectsReady),
		route("GET /metrics", read, closed, s.metrics.Serve),

		route("GET /openapi.json", public, closed, s.openAPI),
		route("GET /docs", public, closed, ui.Docs),
		route("GET /robots.txt", public, closed, redirect.Robots),
		route("GET /favicon.ico", public, closed, ui.Favicon),
		route("GET /ui", public, closed, ui.Moved),
		route("GET /ui/", public, closed, ui.File),
		route("GET /ui/:file", public, closed, ui.File),

		// Visitors of links. paths.IsAPI must know the first path segment of each route above, or
		// that segment counts as the key of a link.
		probe("/", s.redirect.Root),
		// This route also serves the preview, /{key}+.
		route("GET /:key", public, closed, s.redirect.Follow),
		route("POST /:key", public, closed, s.redirect.Follow),
		route("PUT /:key", public, closed, s.redirect.Follow),
		route("PATCH /:key", public, closed, s.redirect.Follow),
		route("DELETE /:key", public, closed, s.redirect.Follow),
		route("GET /:key/unlock", public, closed, redirect.BackToLink),
		route("POST /:key/unlock", public, closed, s.redirect.Unlock),
		route("GET /:key/qr", public, closed, s.redirect.QRCode),
		route("GET /:key/qr-code", public, closed, s.redirect.ShlinkQRCode),
	}
}
