// Where the token is kept: in this tab, or on this device if the user asks for that.

const item = "kgs-token";
const sessionItem = "kgs-session"; // set while the remembered token is a session
let memory = ""; // for browsers that refuse storage

export const token = {
  get() {
    try {
      return sessionStorage.getItem(item) ?? localStorage.getItem(item) ?? "";
    } catch {
      return memory;
    }
  },

  set(text, { remember = false, session = false } = {}) {
    memory = text;
    try {
      sessionStorage.removeItem(item);
      if (session) localStorage.setItem(sessionItem, "yes");
      if (text) (remember ? localStorage : sessionStorage).setItem(item, text);
    } catch { /* memory has it */ }
  },

  forget() {
    token.set("");
    try { [item, sessionItem].forEach((name) => localStorage.removeItem(name)); } catch { /* nothing was stored */ }
  },

  isSession() {
    try { return !sessionStorage.getItem(item) && Boolean(localStorage.getItem(sessionItem)); } catch { return false; }
  },

  // onChange calls back when another tab changes the token that this one uses.
  onChange(callback) {
    addEventListener("storage", ({ key }) => { if (key === item && !sessionStorage.getItem(item)) callback(); });
  },
};
