const snakeCase = (name: string): string => name.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`);

/**
 * Returns the named options, each of which may be given in camelCase or in snake_case. It throws for any other,
 * because JavaScript has no compiler that finds a misspelled expiry.
 */
export function readOptions<T extends object, Name extends keyof T & string>(given: T, ...names: Name[]): Pick<T, Name> {
  if (Object.prototype.toString.call(given) !== "[object Object]") throw new TypeError(`options: want an object with any of ${names.join(", ")}`);
  for (const [name, value] of Object.entries(given)) {
    if (value !== undefined && !names.some((known) => name === known || name === snakeCase(known))) {
      throw new TypeError(`unknown option "${name}": want any of ${names.join(", ")}`);
    }
  }
  const options = {} as Pick<T, Name>;
  for (const name of names) {
    const [camel, snake] = [given[name], given[snakeCase(name) as Name]];
    if (!Object.is(camel ?? snake ?? null, snake ?? camel ?? null)) throw new TypeError(`give either ${name} or ${snakeCase(name)}, not both`);
    options[name] = camel ?? snake;
  }
  return options;
}
