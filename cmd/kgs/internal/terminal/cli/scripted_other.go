//go:build !unix

package cli

import "os"

// hasOtherLeader is always false on a system without process groups.
func hasOtherLeader(*os.File) bool { return false }
