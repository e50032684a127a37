/** A command for a server or client program, in the format that the Java and Go ones read too. */
export interface CommandLine {
  readonly name: string;
  readonly arguments: ReadonlyMap<string, string>;
}

/** Number, name and `key=value` arguments, separated by tabs; values are URL-encoded. */
export function commandLine(
  name: string,
  values: Readonly<Record<string, string | number>>,
): string {
  const arguments_ = Object.entries(values).map(
    ([key, value]) => `${key}=${encodeURIComponent(value)}`,
  );
  return ['1', name, ...arguments_].join('\t');
}

/** Throws on a malformed line. */
export function parseCommandLine(line: string): CommandLine {
  const [, name, ...rest] = line.split('\t');
  if (name === undefined) throw new Error(`${line}: no command`);
  const pairs = rest.map((one): [string, string] => {
    const at = one.indexOf('=');
    return [one.slice(0, at), decodeURIComponent(one.slice(at + 1))];
  });
  return { name, arguments: new Map(pairs) };
}

/** An argument. Throws when it is absent. */
export function textOf(command: CommandLine, key: string): string {
  const value = command.arguments.get(key);
  if (value === undefined) throw new Error(`${command.name} needs ${key}`);
  return value;
}

export function numberOf(command: CommandLine, key: string): number {
  const value = Number(textOf(command, key));
  if (Number.isFinite(value)) return value;
  throw new Error(`${command.name}: ${key} is not a number`);
}
