// Package members serves the routes that show and change the cluster's members, its leader and its clock. The
// package's only state is a poller of the cluster's status, which all streams of /v1/cluster/watch share.
//
// # Adding a field to the status
//
// These steps add a field to the answer of GET /v1/cluster. git grep -iE 'no.?geoip' shows an example. The status
// is not stored in the log, so the field needs no new command set (a version of the log's commands).
//
//  1. Add the field to statusJSON and statusFor in httpapi/internal/admin/members/status.go. If only the node knows
//     the value, first add it to Status in cluster/types.go.
//  2. Describe the field in the schema Status in httpapi/internal/openapi/openapi.yaml. For an integer, write
//     "format: int64". Unless the field's JSON tag in step 1 has omitempty, also list the field under required, and
//     add it to the examples of /v1/cluster and /v1/cluster/watch.
//  3. Add the field to the Go client's ClusterStatus in httpapi/client/cluster.go. Use omitempty. Otherwise kgs
//     status --json would print a zero that a node of an older release never sent.
//  4. Add the field to the expected answer to GET /v1/cluster in httpapi/server_test.go.
//  5. If people need to see the field, show it in cmd/kgs/internal/admin/status and
//     httpapi/internal/ui/static/health.js, and document it in docs/operations.md.
//
// After step 1, run go test ./httpapi ./httpapi/internal/openapi, which tells you which of the steps 2 to 4 are
// still missing. kgs status --json needs no change. The TypeScript and Python clients do not read the status.
//
// For a field of each node, change newNodeJSON in step 1, and the schema and the type Node in steps 2 and 3.
//
// docs/CONTRIBUTING.md explains command sets, and has the steps for other changes.
package members
