// The guard for what exists only on the page: keys, receipts, codes, secrets and deleted links. While the page holds
// such a thing, it asks before a reload, before signing out, and before it closes or replaces the thing.
import { ask } from "./dialog.js";
import { h } from "./dom.js";

const losses = new Map(); // by thing: a sentence that says what would be lost

export const hold = (thing, loss) => losses.set(thing, loss);

// release says that the user has saved a thing, or needs it no more.
export const release = (thing) => losses.delete(thing);

export const isHeld = (thing) => losses.has(thing);

export const holdsAny = () => losses.size > 0;

// onItsWay guards a request whose answer will exist only on the page.
export function onItsWay(request, loss) {
  hold(request, loss);
  return request.finally(() => release(request));
}

// mayDiscard asks if the thing is held, and releases it if the user agrees.
export async function mayDiscard(thing) {
  const isAgreed = !isHeld(thing) || await confirm([losses.get(thing)], "Discard");
  if (isAgreed) release(thing);
  return isAgreed;
}

// mayLeave asks about all things, but releases none, because leaving can still fail.
export const mayLeave = async (action, ...advice) => !holdsAny() || confirm([...new Set(losses.values()), ...advice], action);

// discardAll reloads the page, and does not let the browser offer to stay.
export function discardAll() {
  losses.clear();
  location.reload();
}

const confirm = (sentences, action) => new Promise((resolve) => {
  let isAgreed = false;
  ask({
    title: "Discard what is not saved?",
    body: sentences.map((text) => h("p", {}, text)),
    action,
    danger: true,
    async prepare({ signal }) { signal.onabort = () => resolve(isAgreed); },
    async work() { isAgreed = true; },
  });
});

addEventListener("beforeunload", (event) => {
  if (holdsAny()) event.preventDefault();
});
