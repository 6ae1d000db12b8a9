// The dialog that replaces the beginning of the target in the selected links.
import { ask } from "./dialog.js";
import { h, render } from "./dom.js";
import { plural } from "./format.js";
import { webAddress } from "./link-fields.js";
import { labels, mistake } from "./problem.js";
import { inSteps, leftOut, runSteps } from "./steps.js";

const path = "v1/links/bulk/retarget";
const mostShown = 5;

const field = (name, placeholder, help) => h("label", { className: "field" }, labels[name],
  h("input", { name, placeholder, inputMode: "url", autocomplete: "off", autocapitalize: "off" }), help && h("small", {}, help));

// retarget takes the same arguments as the dialogs of link-bulk.js. Its first submit is a dry run.
export function retarget({ filter, amount }, done) {
  const fields = [
    field("from_url", "https://old.example/blog", "Only a whole host and whole parts of the path match. http:// differs from https://."),
    field("to_url", "https://new.example/news"),
  ];
  const preview = h("ul", { className: "moves" });
  let previewed = ""; // the request whose result the user has seen

  function request() {
    const [from, to] = fields.map(({ control }) => {
      if (!control.value.trim()) throw mistake(control.name, "enter the beginning of an address");
      return webAddress(control.value.trim());
    });
    return { ...filter, from, to };
  }

  function show(body, { examples = [], failures = [] } = {}) {
    previewed = body ? JSON.stringify(body) : "";
    preview.closest("form").querySelector(".primary").textContent = body ? "Replace" : "Preview";
    render(preview, examples.slice(0, mostShown).map(({ link, from, to }) => h("li", {}, h("strong", {}, link), h("del", {}, from), h("ins", {}, to))),
      failures.slice(0, mostShown).map(({ link, reason }) => h("li", {}, h("strong", {}, link), `Left out: ${reason}.`)));
  }

  const replace = inSteps({ path, request, verb: "Changed", done });
  async function work(dialog) {
    const body = request();
    if (previewed === JSON.stringify(body)) return replace(dialog);
    const sum = {};
    await runSteps(path, { ...body, dry_run: true }, sum, { signal: dialog.signal, progress: () => dialog.report(`Counting: ${plural(sum.count, "link")}…`) });
    if (dialog.signal.aborted) return false;
    show(sum.count > 0 && body, sum);
    const moved = sum.already_moved ? `Left out: ${plural(sum.already_moved, "link")} with the new beginning. ` : "";
    dialog.report(`${plural(sum.count, "link")} will change. ${moved}${leftOut(sum)}`);
    return false;
  }

  for (const { control } of fields) control.oninput = () => show();
  ask({ title: `Replace targets in ${amount}`, body: [fields, preview], action: "Preview", work });
}
