import type { PipeItem } from '../../../rpc/memory/pipe.js';
import type { EventLoop } from '../time/event-loop.js';
import type { SimProcess } from '../time/sim-process.js';
import type { Connection, Link, LinkWaiter } from './link.js';

interface InFlight {
  readonly sentUs: number;
  readonly atUs: number;
  readonly item: PipeItem;
}

/** Options of a SimPipe. */
export interface SimPipeOptions {
  readonly loop: EventLoop;
  readonly link: Link;
  readonly connection: Connection;
  readonly isRequest: boolean;
  readonly from: SimProcess | undefined;
  readonly to: SimProcess | undefined;
  /** The high-water mark: `push` returns false when more bytes than this are in flight. */
  readonly markBytes: number;
  readonly onItem: (item: PipeItem, sentUs: number) => void;
  /** Called when there is capacity again after `push` returned false. */
  readonly onDrain: () => void;
}

const sizeOf = (item: PipeItem | undefined): number =>
  item?.kind === 'message' ? item.bytes.length : 0;

/** One direction of a stream: messages arrive in order, each as an event of its receiver. */
export class SimPipe implements LinkWaiter {
  from: SimProcess | undefined;
  to: SimProcess | undefined;
  readonly #options: SimPipeOptions;
  readonly #queue: InFlight[] = [];
  #bufferedBytes = 0;
  #isOpen = false;
  #isPaused = false;
  #isStopped = false;
  #isSealed = false;
  #isArmed = false;
  #isFull = false;

  constructor(options: SimPipeOptions) {
    this.#options = options;
    this.from = options.from;
    this.to = options.to;
  }

  /** The bytes sent but not yet consumed by the receiver. */
  get bufferedBytes(): number {
    return this.#bufferedBytes;
  }

  push(item: PipeItem): boolean {
    if (this.#isStopped || this.#isSealed || this.from?.isEnded === true) return true;
    const { loop, link, markBytes } = this.#options;
    const lastUs = this.#queue.at(-1)?.atUs ?? 0;
    const atUs = Math.max(lastUs, loop.nowUs + link.drawDelayUs()) + link.sendUs(sizeOf(item));
    this.#queue.push({ sentUs: loop.nowUs, atUs, item });
    if (item.kind === 'message') this.#bufferedBytes += item.bytes.length;
    this.#arm();
    if (this.#bufferedBytes <= markBytes) return true;
    this.#isFull = true;
    return false;
  }

  /** Starts delivery once the receiver exists. */
  open(): void {
    this.#isOpen = true;
    this.#arm();
  }

  pause(): void {
    this.#isPaused = true;
  }

  resume(): void {
    this.#isPaused = false;
    this.#arm();
  }

  /** Drops all future messages. Those in flight may still arrive. */
  seal(): void {
    this.#isSealed = true;
  }

  /** Stops delivery entirely. */
  stop(): void {
    this.#isStopped = true;
    this.#queue.length = 0;
    this.#bufferedBytes = 0;
  }

  onLinkRestored(): void {
    this.#arm();
  }

  #arm(): void {
    if (this.#isArmed || !this.#isOpen || this.#isPaused || this.#isStopped) return;
    const [next] = this.#queue;
    if (next === undefined) return;
    this.#isArmed = true;
    const { loop } = this.#options;
    const kind = next.item.kind === 'message' ? 'message' : 'turn';
    loop.after(Math.max(0, next.atUs - loop.nowUs), kind, this.to, () => this.#deliver());
  }

  #deliver(): void {
    const { link, connection, isRequest, markBytes, onItem, onDrain, loop } = this.#options;
    this.#isArmed = false;
    const isStill = this.#isPaused || this.#isStopped;
    const bytes = sizeOf(this.#queue[0]?.item);
    const isHeld = !isStill && link.holds({ connection, isRequest, bytes });
    if (isHeld) link.wait(this);
    const next = isStill || isHeld ? undefined : this.#queue.shift();
    if (next === undefined) {
      loop.disregard();
      return;
    }
    const { item } = next;
    if (item.kind === 'message') {
      this.#bufferedBytes -= item.bytes.length;
      loop.note(item.bytes.length);
    }
    onItem(item, next.sentUs);
    if (this.#isStopped) return;
    if (this.#isFull && this.#bufferedBytes <= markBytes) {
      this.#isFull = false;
      loop.after(0, 'turn', this.from, onDrain);
    }
    this.#arm();
  }
}
