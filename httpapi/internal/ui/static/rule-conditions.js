// The conditions of redirect rules: their controls, and how they read.
import { h } from "./dom.js";
import { when } from "./format.js";
import { latestTime, localTime } from "./link-fields.js";

const devices = {
  mobile: "Phone or tablet", android: "Android", ios: "iOS", desktop: "Computer", windows: "Windows", macos: "macOS", linux: "Linux", chromeos: "ChromeOS",
};

const either = new Intl.ListFormat("en", { type: "disjunction" });

function codes(type, placeholder) {
  const names = new Intl.DisplayNames("en", { type });
  const nameOf = (code) => {
    try { return names.of(type === "region" ? code.toUpperCase() : code); } catch { return code; }
  };
  return {
    control: (value = []) => text(value.join(", "), placeholder),
    read: (value) => value.split(/[\s,;]+/).filter(Boolean),
    describe: (value) => either.format(value.map(nameOf)),
  };
}

const text = (value, placeholder) => h("input", { value, placeholder, autocomplete: "off", autocapitalize: "off" });

const time = {
  control: (value) => h("input", { type: "datetime-local", max: latestTime, value: value && localTime(value) }),
  read: (value) => value && new Date(value).toISOString(),
  describe: (value) => when(value).textContent,
  help: "Your time zone",
};

// By their names in the API. read converts the value of a control to that of the API.
export const conditions = {
  device: {
    label: "Device",
    control: (chosen) => h("select", {}, Object.entries(devices).map(([value, name]) => h("option", { value, selected: value === chosen }, name))),
    read: String,
    describe: (value) => devices[value],
  },
  languages: { label: "Language", ...codes("language", "de, pt-BR"), help: "The first choice in the visitor’s browser" },
  countries: { label: "Country", ...codes("region", "DE, AT, CH") },
  query: { label: "Query parameter", control: (value) => text(value, "utm_source=mail"), read: String, describe: String, help: "A name alone matches any value" },
  from: { label: "From", ...time },
  before: { label: "Before", ...time },
};

// geoIPWarning is visible only if the node does not know the countries of visitors.
export const geoIPWarning = () => h("p", { className: "notice needs-geoip" }, "Rules with a country never apply, because this node runs without --geoip.");

// conditionsOf returns [name, value] for each condition of a rule. Each query parameter is one.
export const conditionsOf = (rule) => Object.keys(conditions).filter((name) => rule[name])
  .flatMap((name) => (name === "query" ? rule.query : [rule[name]]).map((value) => [name, value]));
