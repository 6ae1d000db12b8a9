// The form that shortens a URL.
import { call } from "./api.js";
import { $ } from "./dom.js";
import { bare } from "./format.js";
import { disclosure, onSubmit } from "./forms.js";
import { Fields, webAddress } from "./link-fields.js";
import { showNew } from "./links.js";
import { toast } from "./notify.js";
import { mistake } from "./problem.js";
import { learnRetention } from "./retention.js";
import { UTMFields } from "./utm.js";

const options = new Fields(["alias", "title", "tags", "redirect", "not_before", "expires_at", "max_visits", "password", "forward_query"]);
const input = $("create").elements.url;
const utm = new UTMFields(input);
const reveal = disclosure($("show-options"));
$("options").append(options.el, utm.el);
$("show-options").addEventListener("click", learnRetention);
$("options").addEventListener("invalid", () => reveal(true), true);

onSubmit($("create"), async (form) => {
  const url = webAddress(form.get("url").trim());
  if (!url) throw mistake("url", "paste the address that you want to shorten");
  const link = await call("POST", "v1/links", { url: utm.apply(url), domain: form.get("domain") ?? undefined, ...options.changes() });
  if (input.value === form.get("url")) input.value = ""; // otherwise it is the next URL already
  options.show({});
  utm.reset();
  reveal(false);
  toast(`Created ${bare(link.short_url)}`);
  const copyButton = showNew(link);
  (input.value ? input : copyButton)?.focus();
});
