package settings

import _ "github.com/kgs-cluster/kgs/test/support/check" // unsets the variables of the user
