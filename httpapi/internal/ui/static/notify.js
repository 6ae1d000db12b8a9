// Messages about what has just happened.
import { $, put } from "./dom.js";

const toastTime = 5000; // ms
let timer = 0;

// announce makes screen readers read a text that is otherwise only visible.
export function announce(text) {
  $("announce").textContent = text;
}

// toast shows a message for a moment.
export function toast(text) {
  put($("toast"), text);
  clearTimeout(timer);
  timer = setTimeout(() => put($("toast"), ""), toastTime);
}
