/** An item that stays reserved while its handler runs. */
export interface Item {
  readonly value: string;
  readonly valueBuffer: Buffer;
  /** The number of deliveries, including this one. */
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
  declare readonly lost: boolean;
  declare readonly signal: AbortSignal;
  readonly #state: ItemState;

  constructor(
    readonly valueBuffer: Buffer,
    readonly tries: number,
    readonly ticket: number,
    state: ItemState,
  ) {
    this.value = valueBuffer.toString();
    this.#state = state;
    Object.defineProperty(this, "signal", JobItem.#signal);
    Object.defineProperty(this, "lost", JobItem.#lost);
  }
}
