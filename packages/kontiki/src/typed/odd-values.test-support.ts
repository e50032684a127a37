const fail = (): never => {
  throw revoked();
};

function revoked(): object {
  const { proxy, revoke } = Proxy.revocable({}, {});
  revoke();
  return proxy;
}

const endless = (): object => ({
  get next() {
    return endless();
  },
});

const endlessPrototypes = (): object => new Proxy({}, { getPrototypeOf: endlessPrototypes });

/** Values that resist being described, by what is odd about them. */
export const ODD_VALUES: Readonly<Record<string, () => unknown>> = {
  null: () => null,
  'a symbol': () => Symbol('odd'),
  'a function': () => fail,
  'a revoked proxy': revoked,
  'a proxy whose traps all throw': () => new Proxy({}, new Proxy({}, { get: () => fail })),
  'an endless chain of prototypes': endlessPrototypes,
  'an endless chain of getters': endless,
  'an error whose getters throw': () => {
    const getter = { get: fail, enumerable: true };
    const getters = { stack: getter, name: getter, message: getter, code: getter, cause: getter };
    return Object.defineProperties(new Error(), getters);
  },
  'an error whose message is a symbol': () => Object.assign(new Error(), { message: Symbol() }),
  'an object whose toString throws': () => ({ toString: fail, toJSON: fail }),
  'an object without a prototype': () => Object.create(null),
  'a cycle': () => {
    const error = new Error('cycle');
    return Object.assign(error, { cause: error, list: [error] });
  },
  'an array that doubles at each level': () => {
    let value: unknown[] = [];
    for (let i = 0; i < 60; i++) value = [value, value];
    return value;
  },
  'a sparse array': () => new Array(2 ** 32 - 1),
  'a huge buffer': () => Buffer.alloc(2 ** 27),
  'a huge text': () => '\0'.repeat(2 ** 27),
  'a huge String object': () => Object('x'.repeat(2 ** 27)),
  'a huge bigint': () => 1n << (2n ** 28n),
};
