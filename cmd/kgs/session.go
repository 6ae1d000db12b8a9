package main

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"os"
	"regexp"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/kgs-cluster/kgs/cluster/certs"
	"github.com/kgs-cluster/kgs/httpapi/client"
)

const defaultHost = "127.0.0.1:8080"

// clientFlags are the flags of all client commands.
type clientFlags struct {
	addrs   []string
	token   string
	tokenIn string // file
	// tokenFrom is where the user has set the token; "" without one.
	tokenFrom string
	ca        string
	domain    string      // of links and tags
	tls       *tls.Config // for https addresses; nil: the CAs of this machine
	format    outputFormat
	timeout   time.Duration
	patient   bool // --timeout was given
	// transfers is set if --timeout is for large transfers and not for retries.
	transfers bool
}

// register adds the flags to a group and all its commands.
func (f *clientFlags) register(group *cobra.Command) *cobra.Command {
	flags := group.PersistentFlags()
	flags.StringSliceVar(&f.addrs, "addr", nil, "`URL` of a node, or several separated by commas; if one does not answer, the next is tried (env KGS_ADDR, default http://"+defaultHost+")")
	flags.StringVar(&f.token, "token", "", "access `TOKEN` (env KGS_TOKEN); visible to other users of this machine, so prefer --token-file")
	flags.StringVar(&f.tokenIn, "token-file", "", "`FILE` that contains the access token (env KGS_TOKEN_FILE)")
	flags.StringVar(&f.ca, "ca", "", "PEM `FILE` of the CA that signed the nodes' certificates; addresses without a scheme then use https (env KGS_CA)")
	f.format.register(flags)
	flags.DurationVar(&f.timeout, "timeout", client.DefaultTimeout, "for the whole request, including retries; if given, also wait for a node that is not running yet")
	return group
}

// session is one run of a client command.
type session struct {
	*client.Client
	cmd *cobra.Command
	out output
	// printed is set after the first output, which a retry would repeat.
	printed bool
}

// action is the function of a client command. Its errors come from the server unless they are localErrors.
type action func(ctx context.Context, s *session, args []string) error

// localError is an error of a client command that does not come from the server.
type localError struct{ err error }

func (e localError) Error() string { return e.err.Error() }
func (e localError) Unwrap() error { return e.err }

func local(err error) error {
	if err == nil {
		return nil
	}
	return localError{err}
}

// run returns an action as the RunE of a command.
func (f *clientFlags) run(do action) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, args []string) error {
		s, err := f.open(cmd)
		if err != nil {
			return err
		}
		defer func() { s.Close() }() // persist may have replaced the client
		err = f.persist(cmd.Context(), s, do, args)
		if err == nil || errors.As(err, new(localError)) {
			return err
		}
		if f.tokenFrom != "" && client.HasCode(err, "unauthorized") {
			return serverError{fmt.Errorf("%w; set another one with %s", err, f.tokenFrom)}
		}
		if client.HasCode(err, "no_leader") {
			return serverError{f.explainNoLeader(cmd, err)}
		}
		return serverError{explain(err)}
	}
}

// open checks the flags and creates the client. It does not connect yet.
func (f *clientFlags) open(cmd *cobra.Command) (*session, error) {
	if f.timeout <= 0 {
		return nil, usageError(cmd, "--timeout %s: want more than 0", f.timeout)
	}
	f.acceptNames(cmd)
	f.patient = cmd.Flags().Changed("timeout")
	from, scheme := sources{}, "http://"
	err := errors.Join(f.findToken(cmd.Flags(), from), fromEnvironment(cmd.Flags(), "ca", from), fromEnvironment(cmd.Flags(), "addr", from))
	if err != nil {
		return nil, usageError(cmd, "%v", from.explain(err))
	}
	if f.ca != "" {
		config, err := trusting(f.ca)
		if err != nil {
			return nil, usageError(cmd, "%v", from.explain(fmt.Errorf("--ca: %w", err)))
		}
		f.tls, scheme = config, "https://"
	}
	if len(f.addrs) == 0 {
		f.addrs = []string{defaultHost}
	}
	for i, addr := range f.addrs {
		if !strings.Contains(addr, "://") {
			f.addrs[i] = scheme + addr
		}
	}
	c, err := f.client(f.timeout, f.addrs...)
	if err != nil {
		return nil, usageError(cmd, "%v", from.explain(fmt.Errorf("--addr: %w", err)))
	}
	return &session{Client: c, cmd: cmd, out: f.format.output(cmd)}, nil
}

// fromEnvironment sets a flag that is not given from its variable.
func fromEnvironment(flags *pflag.FlagSet, name string, from sources) error {
	flag, variable := flags.Lookup(name), envName(name)
	if flag.Changed {
		return nil
	}
	text, err := environment(variable)
	if err != nil || text == "" {
		return err
	}
	from[name] = fromEnv + variable
	if err := flag.Value.Set(text); err != nil {
		return fmt.Errorf("%s=%s: %w", variable, text, err)
	}
	return nil
}

// findToken sets the token from the first of --token, --token-file, KGS_TOKEN and KGS_TOKEN_FILE.
func (f *clientFlags) findToken(flags *pflag.FlagSet, from sources) error {
	source := "token"
	if !flags.Changed("token") {
		if !flags.Changed("token-file") {
			if err := fromEnvironment(flags, "token", from); err != nil {
				return err
			}
		}
		if f.token == "" {
			source = "token-file"
			if err := fromEnvironment(flags, "token-file", from); err != nil || f.tokenIn == "" {
				return err
			}
			text, err := os.ReadFile(f.tokenIn)
			if err == nil && len(bytes.TrimSpace(text)) == 0 {
				err = fmt.Errorf("%s is empty", f.tokenIn)
			}
			if err != nil {
				return fmt.Errorf("--token-file: %w", err)
			}
			f.token = strings.TrimPrefix(string(text), "\ufeff") // Windows editors add a byte order mark
		}
	}
	f.token, f.tokenFrom = strings.TrimSpace(f.token), from.name(source)
	if at := strings.IndexFunc(f.token, func(r rune) bool { return r <= ' ' || r > '~' || strings.ContainsRune(`"'`, r) }); at >= 0 {
		return fmt.Errorf("--%s: the token contains %s, which no token does: copy it again", source, character(f.token[at:]))
	}
	return nil
}

// character describes the first character of a text that may be invisible.
func character(text string) string {
	switch r, _ := utf8.DecodeRuneInString(text); r {
	case '\r':
		return "a carriage return"
	case '\n':
		return "a line break"
	case ' ':
		return "a space"
	case '"', '\'':
		return "quotes"
	default:
		return fmt.Sprintf("%q", r)
	}
}

// client creates a client. It needs the defaults set by open. Only with --timeout does it wait for a node that
// is not running.
func (f *clientFlags) client(timeout time.Duration, addrs ...string) (*client.Client, error) {
	c, err := client.New(client.Config{Addrs: addrs, Token: f.token, TLS: f.tls, Timeout: timeout, FailFast: !f.patient})
	if err != nil {
		return nil, err
	}
	return c.InDomain(f.domain), nil
}

// web returns an HTTP client for single requests outside the API.
func (f *clientFlags) web() *http.Client {
	return &http.Client{Transport: &http.Transport{TLSClientConfig: f.tls, DisableKeepAlives: true}}
}

// within returns --timeout if it was given, otherwise usual.
func (f *clientFlags) within(cmd *cobra.Command, usual time.Duration) time.Duration {
	if cmd.Flags().Changed("timeout") {
		return f.timeout
	}
	return usual
}

// trusting returns a TLS configuration that trusts the CAs in a file.
func trusting(file string) (*tls.Config, error) {
	data, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	roots, err := certs.Roots(data)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	return &tls.Config{RootCAs: roots, MinVersion: tls.VersionTLS12}, nil
}

// requestOf matches what net/http prepends to errors. The error already contains the address.
var requestOf = regexp.MustCompile(`(Get|Post|Patch|Put|Delete) "[^"]*": `)

// advice is what users can do about an error, by its code.
var advice = map[string]string{
	"unauthorized":       "set a valid token with --token or KGS_TOKEN",
	"forbidden":          "set a token with this role with --token or KGS_TOKEN",
	"not_owner":          "set a token of its owner or of an admin with --token or KGS_TOKEN",
	"not_found":          "check --addr, or upgrade the node if it is older than this command",
	"keyspace_not_found": "'kgs keyspace list' shows all key spaces",
	"link_not_found":     "'kgs links list --query TEXT' finds links",
	"link_changed":       "'kgs links get KEY' shows the link as it is now",
	"token_not_found":    "'kgs token list' shows the ids",
	"restore_not_found":  "'kgs snapshot status' shows the ids",
	"node_not_found":     "'kgs cluster status' shows the members",
	"alias_taken":        "choose another alias, or leave out --alias",
	"not_returnable":     "'kgs keys inspect KEY' shows the state of a key",
	"no_leader":          "'kgs cluster status' shows which nodes are missing",
}

// explain adds advice to an error.
func explain(err error) error {
	var said *client.Error
	if errors.As(err, &said) && advice[said.Code] != "" {
		return fmt.Errorf("%w; %s", err, advice[said.Code])
	}
	return unreached(err)
}

// unreached adds advice if no node responded.
func unreached(err error) error {
	if !errors.Is(err, client.ErrUnreachable) {
		return err
	}
	said := requestOf.ReplaceAllString(oneLine(err), "")
	switch {
	case errors.As(err, new(*tls.CertificateVerificationError)):
		return fmt.Errorf("%s; set the cluster's CA with --ca or KGS_CA, and use a host name from the certificate in --addr", said)
	case errors.Is(err, http.ErrSchemeMismatch):
		return fmt.Errorf("%s; this node does not use TLS: write its address with http://", said)
	}
	return fmt.Errorf("%s; is a node running there? Set other addresses with --addr or KGS_ADDR", said)
}
