/** The certificate name patterns of `kontiki.access.*`. `*` matches any characters. */
export class NamePatterns {
  /** True if every caller matches, even one without a certificate. */
  readonly isAny: boolean;
  readonly #patterns: readonly RegExp[];

  constructor(patterns: readonly string[]) {
    this.isAny = patterns.includes('*');
    this.#patterns = patterns.map((pattern) => {
      const parts = pattern.split('*').map((part) => part.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&'));
      return new RegExp(`^${parts.join('.*')}$`, 'i');
    });
  }

  /** True if any of the names matches any pattern. */
  matches(names: readonly string[]): boolean {
    return this.isAny || names.some((name) => this.#patterns.some((one) => one.test(name)));
  }
}
