// Menus, and other popovers that are attached to a control.
import { $, button, icon } from "./dom.js";

const gap = 4; // px
const anchors = new WeakMap();

// pop shows a popover below its anchor, or above it if there is no room.
export function pop(popover, anchor) {
  anchors.set(popover, anchor);
  popover.togglePopover(true);
  place(popover);
}

function place(popover) {
  const { left, right, top, bottom } = anchors.get(popover).getBoundingClientRect();
  const { offsetWidth: width, offsetHeight: height } = popover;
  popover.style.left = `${Math.max(gap, Math.min(left, right - width))}px`;
  popover.style.top = `${bottom + gap + height <= innerHeight ? bottom + gap : Math.max(gap, top - gap - height)}px`;
}

for (const name of ["scroll", "resize"]) addEventListener(name, () => document.querySelectorAll(":popover-open").forEach(place), true);

const menu = $("menu");

// openMenu shows items of the form {text, symbol, run, danger} at a button. It skips items that are false.
export function openMenu(anchor, items) {
  if (menu.matches(":popover-open") && anchors.get(menu) === anchor) return closeMenu();
  menu.replaceChildren(...items.filter(Boolean).map(({ text, symbol, run, danger }) => button({
    role: "menuitem", tabIndex: -1, className: danger && "danger",
    onclick() {
      closeMenu();
      run();
    },
  }, icon(symbol), text)));
  menu.ariaLabel = anchor.ariaLabel ?? anchor.textContent;
  pop(menu, anchor);
  anchor.ariaExpanded = "true";
  menu.firstChild.focus();
}

export function closeMenu() {
  if (!menu.matches(":popover-open")) return;
  menu.hidePopover();
  anchors.get(menu).ariaExpanded = null;
  anchors.get(menu).focus({ preventScroll: true });
}

addEventListener("pointerdown", ({ target }) => {
  if (!menu.contains(target) && !anchors.get(menu)?.contains(target)) closeMenu();
});

menu.addEventListener("keydown", (event) => {
  if (event.key === "Escape" || event.key === "Tab") return closeMenu();
  const items = [...menu.children];
  const at = items.indexOf(document.activeElement);
  const to = { ArrowDown: (at + 1) % items.length, ArrowUp: at - 1, Home: 0, End: -1 }[event.key];
  if (to === undefined) return;
  event.preventDefault();
  items.at(to).focus();
});
