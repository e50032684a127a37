/**
 * The memory of the replica index. Ten million reports as objects would take 2 GB, and the garbage
 * collector would have to visit each. So they are records of 48 bytes in typed arrays, and a hash
 * table finds those of a container.
 */

/** The fields of 64 bits. A free record has the container id 0. */
export const CONTAINER_ID = 0;
export const USED_BYTES = 1;
export const COMMIT_SEQUENCE_ID = 2;
/** The fields of 32 bits. */
export const BLOCK_COUNT = 6;
export const DELETION_SEQUENCE = 7;
export const ID_SUM = 8;
export const ORIGIN = 9;
export const TAGS = 10;
const NEXT = 11;

const RECORD_FLOATS = 6;
const RECORD_WORDS = 12;
const SLAB_BITS = 14;
const SLAB_MASK = 2 ** SLAB_BITS - 1;
/** Each node has whole pages, so that its records can be listed without a list of them. */
export const PAGE_RECORDS = 64;
const RECORDS_PER_BUCKET = 3;

/** Records are named by numbers, and 0 names none. */
export class ReplicaRecords<Owner> {
  readonly #floats: Float64Array[] = [];
  readonly #words: Uint32Array[] = [];
  /** By page. The first page is never used. */
  readonly #owners: (Owner | undefined)[] = [undefined];
  readonly #freePages: number[] = [];
  /** Linear hashing: the table grows by one bucket at a time, so it never stops to rehash. */
  #buckets = new Uint32Array(32);
  #mask = 15;
  #nextToSplit = 0;
  #count = 0;

  float(record: number, field: number): number {
    return this.#floats[record >>> SLAB_BITS]?.[(record & SLAB_MASK) * RECORD_FLOATS + field] ?? 0;
  }

  word(record: number, field: number): number {
    return this.#words[record >>> SLAB_BITS]?.[(record & SLAB_MASK) * RECORD_WORDS + field] ?? 0;
  }

  /** Returns whether the value is new. */
  setFloat(record: number, field: number, value: number): boolean {
    const floats = this.#floats[record >>> SLAB_BITS] as Float64Array;
    const at = (record & SLAB_MASK) * RECORD_FLOATS + field;
    if (floats[at] === value) return false;
    floats[at] = value;
    return true;
  }

  setWord(record: number, field: number, value: number): boolean {
    const words = this.#words[record >>> SLAB_BITS] as Uint32Array;
    const at = (record & SLAB_MASK) * RECORD_WORDS + field;
    if (words[at] === value) return false;
    words[at] = value;
    return true;
  }

  ownerOf(record: number): Owner {
    return this.#owners[Math.floor(record / PAGE_RECORDS)] as Owner;
  }

  /** Returns the first of the page's records, which are all free. */
  takePage(owner: Owner): number {
    const page = this.#freePages.pop() ?? this.#owners.length;
    this.#owners[page] = owner;
    if ((page * PAGE_RECORDS) >>> SLAB_BITS === this.#floats.length) {
      const floats = new Float64Array(RECORD_FLOATS << SLAB_BITS);
      this.#floats.push(floats);
      this.#words.push(new Uint32Array(floats.buffer));
    }
    return page * PAGE_RECORDS;
  }

  releasePage(firstRecord: number): void {
    this.#owners[firstRecord / PAGE_RECORDS] = undefined;
    this.#freePages.push(firstRecord / PAGE_RECORDS);
  }

  /** Sizes the table while it is empty, which is cheaper than to let it grow. */
  expect(containerCount: number): void {
    if (this.#count > 0 || containerCount <= this.#mask) return;
    const size = 2 ** Math.ceil(Math.log2(containerCount + 1));
    this.#buckets = new Uint32Array(2 * size);
    this.#mask = size - 1;
    this.#nextToSplit = 0;
  }

  /** The first record of a container, or the one that follows `after`. */
  find(containerId: number, after = 0): number {
    let record =
      after === 0 ? (this.#buckets[this.#bucketOf(containerId)] ?? 0) : this.word(after, NEXT);
    while (record !== 0 && this.float(record, CONTAINER_ID) !== containerId) {
      record = this.word(record, NEXT);
    }
    return record;
  }

  /** Gives a free record to a container. */
  link(record: number, containerId: number): void {
    this.setFloat(record, CONTAINER_ID, containerId);
    this.#push(record);
    if (++this.#count > RECORDS_PER_BUCKET * (this.#mask + 1 + this.#nextToSplit)) this.#split();
  }

  unlink(record: number): void {
    const bucket = this.#bucketOf(this.float(record, CONTAINER_ID));
    let previous = this.#buckets[bucket] ?? 0;
    if (previous === record) {
      this.#buckets[bucket] = this.word(record, NEXT);
    } else {
      while (this.word(previous, NEXT) !== record) previous = this.word(previous, NEXT);
      this.setWord(previous, NEXT, this.word(record, NEXT));
    }
    this.setFloat(record, CONTAINER_ID, 0);
    this.#count--;
  }

  /** Ids are mostly consecutive, so their low bits spread them evenly. */
  #bucketOf(containerId: number): number {
    const bucket = containerId & this.#mask;
    return bucket < this.#nextToSplit ? containerId & (2 * this.#mask + 1) : bucket;
  }

  #push(record: number): void {
    const bucket = this.#bucketOf(this.float(record, CONTAINER_ID));
    this.setWord(record, NEXT, this.#buckets[bucket] ?? 0);
    this.#buckets[bucket] = record;
  }

  #split(): void {
    let record = this.#buckets[this.#nextToSplit] ?? 0;
    this.#buckets[this.#nextToSplit++] = 0;
    while (record !== 0) {
      const next = this.word(record, NEXT);
      this.#push(record);
      record = next;
    }
    if (this.#nextToSplit <= this.#mask) return;
    const buckets = new Uint32Array(2 * this.#buckets.length);
    buckets.set(this.#buckets);
    this.#buckets = buckets;
    this.#mask = 2 * this.#mask + 1;
    this.#nextToSplit = 0;
  }
}
