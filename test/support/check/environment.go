package check

import (
	"os"
	"regexp"
	"strings"
)

// childVariable marks the processes that tests start. Their environment is part of the test.
const childVariable = "KGS_TEST_CHILD"

// productVariable matches the variables that can change what kgs does. Even an unknown one such as
// KGS_BIN can, because kgs warns of a variable that resembles a setting.
var productVariable = regexp.MustCompile(`^((KGS|AWS|OTEL)_.*|NO_COLOR|NOTIFY_SOCKET)$`)

// testVariable matches the variables that control tests. Name a new one KGS_TEST_*.
var testVariable = regexp.MustCompile(`^KGS_(` +
	`(TEST|BENCH|CALLERS|CHAOS|LIST|ONE_ADDRESS|SIM|SWARM|VM)(_\w+)?|` +
	`ARM64|FORKS|IMPORT_FILE|ISOLATED_DIR|KUBE|LINKS|MODEL_DEEPER|ONLY|PLANTED_BUG|POWER_LOSSES|` +
	`PYTHON|REPORT_DIR|REPRODUCE|SCREENSHOTS|SHARE|SHOP_VOUCHERS|STATE|UPDATE)$`)

// unsetUserVariables keeps the developer's settings, clusters and buckets out of the tests, and out
// of the processes that they start.
func unsetUserVariables() {
	if os.Getenv(childVariable) != "" {
		return
	}
	os.Setenv(childVariable, "1")

	for _, pair := range os.Environ() {
		name, _, _ := strings.Cut(pair, "=")
		if productVariable.MatchString(name) && !testVariable.MatchString(name) {
			os.Unsetenv(name)
		}
	}
}
