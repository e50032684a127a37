import { splitId } from './names.js';

/** By series: the first number and the length of each run of files, in turn. */
export type FileList = readonly (readonly [series: string, ...runs: number[]])[];

/** A number above 0 for each of some packs or files of rows. A million files take about 8 MB. */
export class FileTable {
  readonly #series = new Map<string, number[]>();

  /** 0 for a file that is not in the table. */
  get(id: string): number {
    const [series, number] = splitId(id);
    return this.#series.get(series)?.[number] ?? 0;
  }

  get sum(): number {
    let sum = 0;
    for (const values of this.#series.values()) for (const value of values) sum += value;
    return sum;
  }

  has(id: string): boolean {
    return this.get(id) > 0;
  }

  /** The sum stops at 2 ** 30, far above the size of any file. */
  add(id: string, amount = 1): void {
    this.#add(...splitId(id), amount);
  }

  addAll(list: FileList): this {
    for (const [series, ...runs] of list) {
      for (let at = 0; at < runs.length; at += 2) {
        const [first = 0, count = 0] = runs.slice(at, at + 2);
        for (let number = first; number < first + count; number++) this.#add(series, number, 1);
      }
    }
    return this;
  }

  *ids(): Generator<string> {
    for (const [series, values] of this.#series) {
      for (const [number, value] of values.entries()) if (value > 0) yield `${series}/${number}`;
    }
  }

  toList(): FileList {
    return [...this.#series].map(([series, values]) => {
      const runs: number[] = [];
      for (const [number, value] of values.entries()) {
        if (value === 0) continue;
        if (values[number - 1]) runs.push((runs.pop() ?? 0) + 1);
        else runs.push(number, 1);
      }
      return [series, ...runs];
    });
  }

  #add(series: string, number: number, amount: number): void {
    const values = this.#series.get(series) ?? [];
    if (values.length === 0) this.#series.set(series, values);
    while (values.length <= number) values.push(0);
    values[number] = Math.min(2 ** 30, (values[number] ?? 0) + amount);
  }
}
