package schema

import "github.com/kgs-cluster/kgs/fsm/pb"

// PurposeBurned is the purpose of a burned position in used_keys: kgs never issues its key, because
// somebody may have that key already. The stored name, BLOCKED, has nothing to do with blocked words.
const PurposeBurned = pb.Purpose_BLOCKED
