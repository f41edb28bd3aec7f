package settings

import (
	"log/slog"
	"regexp"
	"slices"
	"strings"
)

// credentialSettings are the settings that hold a credential or name its file.
var credentialSettings = []string{"requirepass", "requirepass-file", "aclfile", "cluster-secret", "cluster-secret-file"}

var (
	// serviceLink matches what Kubernetes sets in every pod for a Service whose name starts with coordd.
	serviceLink     = regexp.MustCompile(`^\w*(_SERVICE_(HOST|PORT)|_PORT_\d+_(TCP|UDP|SCTP)|_PORT=(tcp|udp|sctp)://)`)
	trailingComment = regexp.MustCompile(`\s#`)
)

// Warn logs settings that are valid but unlikely to do what was
// meant. It never logs a value.
func (s Settings) Warn(log *slog.Logger, values Values, environ []string) {
	s.warnAboutEnvironment(log, values, environ)
	s.warnAboutPorts(log, values)
	if names := values.ignored(declaredRows()); len(names) > 0 {
		log.Info("ignoring Redis settings that have no effect in coordd; every write is persisted and replicated through Raft", "settings", strings.Join(names, " "))
	}
	if s.ClusterEnabled == "no" && !s.Standalone() {
		log.Warn("cluster-enabled no has no effect with redirect yes, whose MOVED replies only Cluster clients understand")
	}
	for _, row := range declaredRows() {
		if g := values[row.name]; g.unquoted && trailingComment.MatchString(g.Text) {
			log.Warn("the unquoted value contains ' #', which does not start a comment: move the comment to its own line, or quote the value", "setting", g.From)
		}
	}
	if s.RequirepassFile != "" && (trailingComment.MatchString(s.Requirepass) || strings.TrimSpace(s.Requirepass) != s.Requirepass) {
		log.Warn("the password contains ' #' or surrounding spaces, and clients must send those too", "file", s.RequirepassFile)
	}
	switch secrets := WithoutComments(s.Secrets); {
	case slices.ContainsFunc(secrets, commentLine.MatchString):
		log.Warn("the cluster secret starts with '#' and is accepted only because it is the only line: replace it (see SECURITY.md)")
	case s.SecretFile != "" && slices.ContainsFunc(secrets, trailingComment.MatchString):
		log.Warn("a cluster secret contains ' #', which does not start a comment: the whole line is the secret", "file", s.SecretFile)
	case len(secrets) > 1 && strings.Contains(strings.Join(secrets, ""), " "):
		log.Warn("one of the cluster secrets contains spaces: every line authenticates peers, so start it with '#' if it is a comment")
	}
}

func (s Settings) warnAboutEnvironment(log *slog.Logger, values Values, environ []string) {
	rows := declaredRows()
	for _, pair := range environ {
		variable, value, _ := strings.Cut(pair, "=")
		if !strings.HasPrefix(strings.ToUpper(variable), envName("")) || serviceLink.MatchString(pair) {
			continue
		}
		switch i := slices.IndexFunc(rows, func(row setting) bool { return envName(row.name) == variable }); {
		case variable == "COORDD_PASSWORD":
			if s.Requirepass == "" && s.ACLFile == "" && len(s.Users) == 0 {
				log.Warn("only client subcommands read this environment variable; set COORDD_REQUIREPASS to require a password", "variable", variable)
			}
		case i < 0:
			log.Warn("unknown environment variable has no effect; see coordd help serve", "variable", variable)
		case value != "" && (rows[i].name == "bind" || rows[i].name == "port") && values[rows[i].name].Text == "":
			log.Warn("environment variable has no effect because addr is set", "variable", variable)
		case value == "" && slices.Contains(credentialSettings, rows[i].name):
			log.Warn("empty environment variable has no effect", "variable", variable)
		}
	}
}
