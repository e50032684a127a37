/** Names of certificates, as `kontiki.access.*` gives them: `*` stands for any characters. */
export class NamePatterns {
  /** Everybody is meant, also who has no certificate. */
  readonly isAny: boolean;
  readonly #patterns: readonly RegExp[];

  constructor(patterns: readonly string[]) {
    this.isAny = patterns.includes('*');
    this.#patterns = patterns.map((pattern) => {
      const parts = pattern.split('*').map((part) => part.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&'));
      return new RegExp(`^${parts.join('.*')}$`, 'i');
    });
  }

  /** True when one of the names fits one of the patterns. */
  matches(names: readonly string[]): boolean {
    return this.isAny || names.some((name) => this.#patterns.some((one) => one.test(name)));
  }
}
