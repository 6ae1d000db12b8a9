// Submitting forms, and showing their errors.
import { h, put } from "./dom.js";
import { count } from "./format.js";
import { mistake } from "./problem.js";
import { once } from "./submit.js";

// fault shows an error next to what caused it; null removes it.
export function fault(within, error) {
  within.querySelector(".at-field")?.remove();
  const el = within.matches(".fault") ? within : within.querySelector(".fault");
  el.hidden = !error;
  put(el, error?.message ?? "");
}

export function clearFaults(form) {
  fault(form, null);
  for (const control of form.elements) control.ariaInvalid = null;
}

// busy runs a form's work, and shows its error. It ignores a second submit, see submit.js.
export const busy = (form, work) => once(form, () => {
  clearFaults(form);
  return work();
}).catch((error) => blame(form, error));

// blame shows an error below its field, or else in the form's place for errors.
function blame(form, error) {
  const control = error.field && form.elements.namedItem(error.field);
  if (control) control.dispatchEvent(new Event("invalid")); // lets the form reveal the control
  if (control?.offsetParent) {
    control.ariaInvalid = "true";
    control.focus();
    const message = h("p", { className: "fault at-field", role: "alert" }, error.message);
    endOfLine(control).after(message);
    control.addEventListener("input", () => { // the error was about the earlier value
      message.remove();
      control.ariaInvalid = null;
    }, { once: true });
  } else {
    fault(form, error);
  }
  form.querySelector(".fault:not([hidden])").scrollIntoView({ block: "nearest" }); // the form can be longer than the screen
}

// endOfLine returns the last element beside a control. An error after that leaves the line as it is.
function endOfLine(control) {
  let last = control.closest(":is(.grid, .row, .create-line, .stack, form) > *");
  const { bottom } = last.getBoundingClientRect();
  const beside = (el) => el && !el.matches("footer") && el.getBoundingClientRect().top < bottom; // a dialog's footer can cover a field
  while (beside(last.nextElementSibling)) last = last.nextElementSibling;
  return last;
}

export function onSubmit(form, work) {
  form.addEventListener("submit", (event) => {
    event.preventDefault();
    busy(form, () => work(new FormData(form)));
  });
}

// disclosure makes a button show and hide the element in its aria-controls. It returns a function that does the same.
export function disclosure(button) {
  const panel = document.getElementById(button.getAttribute("aria-controls"));
  const reveal = (open) => {
    panel.hidden = !open;
    button.ariaExpanded = String(open);
  };
  button.addEventListener("click", () => reveal(panel.hidden));
  return reveal;
}

// verbatim has the properties of an input whose text the browser must leave alone.
export const verbatim = { autocomplete: "off", autocapitalize: "off" };

// field returns a labelled input, which is its control.
export const field = (label, props, help) => h("label", { className: "field" }, label, h("input", props), help && h("small", {}, help));

export const checkbox = (label, props, help) => h("label", { className: "check" }, h("input", { type: "checkbox", ...props }), h("span", {}, label, help && h("small", {}, help)));

// wholeNumber returns the value of an input, or throws if that is not within its limits.
export function wholeNumber(input) {
  if (input.value && input.validity.valid) return input.valueAsNumber;
  throw mistake(input.name, `enter a whole number from ${count(input.min)} to ${count(input.max)}`);
}
