package serve

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/admin/nodedir"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/display"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/settings"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// showAdminToken prints a new admin token if stdout is a terminal. Otherwise stdout may be a
// log, and only gets the name of the file.
func showAdminToken(stdout io.Writer) func(text, file string) {
	return func(text, file string) {
		line := "admin token stored in " + file
		if display.IsTerminal(stdout) {
			line = fmt.Sprintf("admin token, shown once and stored in %s: %s", file, text)
		}

		go fmt.Fprintln(stdout, line) // stdout may block, and a node that stops waits for this call
	}
}

// readAdminToken returns the token in --admin-token-file, or "" if the flag is not set. An error means that the
// node cannot start.
//
// If the file is unusable but the node already has data, the node starts anyway, so that a lost file does not
// keep an existing cluster down. readAdminToken then returns "", and saves the error in f.adminTokenFault for a
// warning.
func (f *nodeFlags) readAdminToken() (string, error) {
	if f.adminTokenFile == "" {
		return "", nil
	}
	if !f.requiresTokens() {
		return "", wrongSetting(errors.New("--admin-token-file needs --auth on: without tokens, everybody is an admin"))
	}

	text, err := readSecret(f.adminTokenFile)
	if err == nil {
		err = fsm.CheckSuppliedToken(text)
	}

	switch {
	case err == nil:
		return text, nil
	case nodedir.HasNode(f.dataDir):
		f.adminTokenFault = err
		return "", nil
	}
	return "", fmt.Errorf("--admin-token-file: %w; 'kgs token generate >FILE' creates such a file", err)
}

// explainTokens logs what may surprise an operator about tokens when the node starts.
func (f *nodeFlags) explainTokens(required bool, tokens []fsm.IdentifiedToken, log hclog.Logger) {
	if f.adminTokenFault != nil {
		log.Warn("cannot use --admin-token-file; if the cluster has no admin token, the leader creates one", "reason", f.adminTokenFault)
	}
	isPortClosed := !f.insecure && len(settings.SplitList(f.initialCluster)) == 1
	if f.requiresTokens() && !f.tls.forCluster() && !isPortClosed {
		log.Warn("tokens do not protect the cluster port: without TLS, anybody who can reach it can pose as a node and become an admin", "address", f.clusterAddr)
	}
	switch {
	case f.auth == "on" && !required && len(tokens) > 0:
		log.Warn("tokens that were created while none was needed stay valid: revoke those that you do not know, see 'kgs token list'", "tokens", listTokens(tokens))
	case f.requiresTokens():
	case required:
		log.Warn("the cluster requires tokens, so this node does too, until all nodes are set to --auth off")
	case f.auth == "off" && f.isHTTPExposed():
		log.Warn("anybody who can reach this node is an admin of the cluster: start all nodes with --auth on", "address", f.httpAddr)
	case len(tokens) > 0:
		log.Warn("the cluster has tokens, but this node admits callers without one: start it with --auth on to require tokens", "tokens", len(tokens))
	}
}

// lastLocalCommands is the command set of 0.14.0, the last release in which an unset --auth meant local.
const lastLocalCommands = 20

// explainDefaultAuth tells the operator of a node with data why its programs may get 401, and names both ways on.
func (f *nodeFlags) explainDefaultAuth(state *fsm.Machine, log hclog.Logger) {
	if f.access() != "" || state.TokensRequired() {
		return
	}

	// A cluster that began with this default needs no warning, but its state does not prove how it began.
	level := hclog.Info
	hasAdmittedLocals := state.Version() <= lastLocalCommands || !state.HasAdmin(time.Now().UnixMilli())
	if state.Initialized() && hasAdmittedLocals {
		level = hclog.Warn
	}

	log.Log(level, "--auth is unset, so all clients need a token; up to 0.14.0, those on this machine needed none. "+
		"Either give your programs tokens, and once all nodes are upgraded, transfer their links: "+
		"kgs links bulk-update --no-owner --domain '*' --set-owner NAME. "+
		"Or set --auth local, and remove it before you go back to 0.14.0")
}

// listTokens names the admins' tokens, which matter most, and counts the others.
func listTokens(tokens []fsm.IdentifiedToken) string {
	var admins []string
	for _, t := range tokens {
		if t.Token.Role == pb.Role_ADMIN && len(admins) < 20 {
			admins = append(admins, fmt.Sprintf("%s (admin, %q)", t.ID, t.Token.Name))
		}
	}
	if others := len(tokens) - len(admins); others > 0 {
		admins = append(admins, fmt.Sprintf("%d others", others))
	}
	return strings.Join(admins, ", ")
}
