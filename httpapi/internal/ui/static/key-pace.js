// How fast keys are issued right now. The rate that the API reports is an average over up to a week.

const period = 5000; // ms

let issued = new Map(); // by name, from the latest event
let paces = new Map(); // by name: keys per second in the last period
let timer = 0;

export const paceOf = (name) => paces.get(name) ?? 0;

// notePace takes the cluster's latest event. An idle cluster sends none, so a timer calls measured after each period.
export function notePace(keyspaces, measured) {
  issued = new Map(keyspaces.map((k) => [k.name, k.issued]));
  if (!timer) measure(measured);
}

// forgetPace discards the measurement. After a gap in the events, all keys of the gap would count for one period.
export function forgetPace() {
  clearTimeout(timer);
  timer = 0;
  paces = new Map();
}

function measure(measured) {
  const before = issued;
  const began = performance.now();

  timer = setTimeout(() => {
    const seconds = (performance.now() - began) / 1000;
    paces = new Map(Array.from(issued, ([name, now]) => [name, (now - (before.get(name) ?? now)) / seconds]));
    measure(measured);
    measured();
  }, period);
}
