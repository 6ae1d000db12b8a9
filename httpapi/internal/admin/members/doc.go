// Package members serves the routes that show and change the cluster's members, its leader and its clock. The
// package's only state is a poller of the cluster's status, which all streams of /v1/cluster/watch share.
//
// # Adding a field to the status
//
// These steps add a field to the answer of GET /v1/cluster. git grep -iE 'no.?geoip' shows an example. The status
// is not stored in the log, so the field needs no new command set.
//
//  1. Send it: statusJSON and statusFor in httpapi/internal/admin/members/status.go. If only the node knows the
//     value, first add it to Status in cluster/types.go.
//  2. Describe it: the schema Status in httpapi/internal/openapi/openapi.yaml. Give an integer format: int64.
//     Unless the field's JSON tag in step 1 has omitempty, also list the field under required, and add it to the
//     examples of /v1/cluster and /v1/cluster/watch.
//  3. Add it to the Go client: ClusterStatus in httpapi/client/cluster.go. Use omitempty, or kgs status --json
//     prints a zero that a node of an older release never sent.
//  4. Test it: the expected answer to GET /v1/cluster in httpapi/server_test.go.
//  5. Show and document it, if people need it: cmd/kgs/internal/admin/status, httpapi/internal/ui/static/health.js
//     and docs/operations.md.
//
// After step 1, go test ./httpapi ./httpapi/internal/openapi names steps 2 to 4 if they are missing. kgs status
// --json needs no change. The TypeScript and Python clients do not read the status.
//
// For a field of each node, change newNodeJSON in step 1, and the schema and the type Node in steps 2 and 3.
//
// docs/CONTRIBUTING.md explains command sets, and has the steps for other changes.
package members
