// What the page says while too few voters answer to elect a leader.

let missing = []; // the ids of the silent voters, unless the others are a majority
let isSplit = false;

export const isMajorityLost = () => missing.length > 0;

// updateMajority takes the cluster's status, or null if the page has no current one.
export function updateMajority(status) {
  const nodes = status?.nodes ?? [];
  const voters = nodes.filter((n) => n.role !== "nonvoter");
  const silent = voters.filter((n) => !n.healthy && !n.applied_index && !n.version);

  // A node that hears from a leader may only be unable to call the others.
  const isLost = !status?.leader && silent.length >= voters.length / 2;
  missing = isLost ? silent.map((n) => n.id).toSorted() : [];
  isSplit = nodes.some((n) => n.other_side);
}

// wayOut says what an admin must do. In a split brain, nodes that start could stop the other side.
export function wayOut() {
  if (isSplit) return "A recovery has split the cluster, so an admin must choose a side.";
  return `An admin must start the missing nodes (${missing.join(", ")}), or recover the cluster if they are lost for good.`;
}

// lacksMajority reports whether a request has failed for want of a majority.
export const lacksMajority = ({ code }) => isMajorityLost() && ["no_leader", "outcome_unknown", "timeout"].includes(code);

// majorityMessage explains such a failure. isUnknown is true if an attempt to change something may have succeeded.
export function majorityMessage(isUnknown) {
  const outcome = isUnknown ? "the change may or may not have taken effect" : "this does not work right now";
  return `The cluster has no majority, so ${outcome}. Most links still redirect. Try again when the missing nodes are back.`;
}
