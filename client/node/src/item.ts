import type { Delivery } from "./reserver";

/** An item that stays reserved while its handler runs. */
export interface Item {
  readonly value: string;
  readonly valueBuffer: Buffer;
  /** The same in every delivery of the job. */
  readonly id: string;
  /** When the job was pushed or its schedule was due, or after LPUSH, first delivered. */
  readonly enqueued: Date;
  /** Its failures so far, plus one. */
  readonly tries: number;
  /** Identifies this delivery in logs and in coordd queue. */
  readonly ticket: number;
  /** Whether another worker may have the item. */
  readonly lost: boolean;
  /** Aborts when the item is lost, at the timeout or stopTimeout, or with the signal of work. */
  readonly signal: AbortSignal;
}

/** The parts of an item that change while its handler runs. */
type ItemState = Pick<Item, "lost" | "signal">;

/** An Item whose getters are its own properties, so that it can be spread. Sharing them makes it cheap to create. */
export class JobItem implements Item {
  static readonly #lost = {
    enumerable: true,
    configurable: true,
    get(this: JobItem) {
      return this.#state.lost;
    },
  };
  static readonly #signal = {
    enumerable: true,
    configurable: true,
    get(this: JobItem) {
      return this.#state.signal;
    },
  };

  readonly value: string;
  readonly valueBuffer: Buffer;
  readonly id: string;
  readonly enqueued: Date;
  readonly tries: number;
  readonly ticket: number;
  declare readonly lost: boolean;
  declare readonly signal: AbortSignal;
  readonly #state: ItemState;

  constructor({ value, id, enqueued, tries, ticket }: Delivery, state: ItemState) {
    this.value = value.toString();
    this.valueBuffer = value;
    this.id = id;
    this.enqueued = new Date(enqueued);
    this.tries = tries;
    this.ticket = ticket;
    this.#state = state;
    Object.defineProperty(this, "signal", JobItem.#signal);
    Object.defineProperty(this, "lost", JobItem.#lost);
  }
}
