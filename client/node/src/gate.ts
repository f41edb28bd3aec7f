import { ignore } from "./time";

/** Resolves when wanted does, or when signal aborts. */
function until(wanted: Promise<unknown>, signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    const done = () => {
      signal.removeEventListener("abort", done);
      resolve();
    };
    signal.addEventListener("abort", done);
    void wanted.then(done);
    if (signal.aborted) done();
  });
}

/**
 * Lets one handler run without the other queue handlers of its client. If the process then dies, that item is the
 * cause.
 */
export class Gate {
  /** The sum over all calls of work; above 1 if handlers can overlap. */
  slots = 0;
  /** Resolves when the handler that runs alone, or waits to, has left. */
  private closed?: Promise<void>;
  private readonly running = new Set<Promise<void>>();

  /** Whether no handler runs alone or waits to. */
  get isOpen(): boolean {
    return !this.closed;
  }

  /** Returns when no handler runs alone or waits to, or when signal aborts. */
  async open(signal: AbortSignal): Promise<void> {
    while (this.closed && !signal.aborted) await until(this.closed, signal);
  }

  /** Waits for a handler's turn, or until signal aborts. Returns the function by which it leaves. */
  async enter(alone: boolean, signal: AbortSignal): Promise<() => void> {
    // Not a call of open: another handler could close the gate between its return and the lines below.
    while (this.closed && !signal.aborted) await until(this.closed, signal);
    if (signal.aborted) return ignore;
    let resolve: () => void;
    const left = new Promise<void>((done) => (resolve = done));
    if (alone) {
      this.closed = left;
      await until(Promise.all(this.running), signal);
    } else {
      this.running.add(left);
    }
    return () => {
      if (this.closed === left) this.closed = undefined;
      this.running.delete(left);
      resolve();
    };
  }
}
