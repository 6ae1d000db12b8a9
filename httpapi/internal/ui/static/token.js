// Where the token is kept: in this tab, or on this device if the user asks for that.

const item = "kgs-token";
let memory = ""; // for browsers that refuse storage

export const token = {
  get() {
    try {
      return sessionStorage.getItem(item) ?? localStorage.getItem(item) ?? "";
    } catch {
      return memory;
    }
  },

  set(text, { remember = false } = {}) {
    memory = text;
    try {
      sessionStorage.removeItem(item);
      if (text) (remember ? localStorage : sessionStorage).setItem(item, text);
    } catch { /* memory has it */ }
  },

  forget() {
    token.set("");
    try { localStorage.removeItem(item); } catch { /* nothing was stored */ }
  },

  // onChange calls back when another tab changes the token that this one uses.
  onChange(callback) {
    addEventListener("storage", ({ key }) => { if (key === item && !sessionStorage.getItem(item)) callback(); });
  },
};
