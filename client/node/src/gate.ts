import { after, now, onAbort } from "./time";

/**
 * Lets a suspect run without the other queue handlers of its client. If the process then dies, that job is the
 * cause.
 */
export class Gate {
  /** The sum over all calls of work; above 1 if handlers can overlap. */
  slots = 0;
  /** The jobs that have entered, and until when a suspect waits for each. */
  private readonly inside = new Map<object, number>();
  /** The job that has closed the gate. */
  private suspect?: object;
  /** They are called when a job leaves, and when the gate opens. */
  private readonly watchers = new Set<() => void>();

  /** Whether no suspect waits or runs. */
  get isOpen(): boolean {
    return !this.suspect;
  }

  /** Counts a job until it leaves, and returns whether the gate was open. A suspect then closes it. */
  enter(job: object, isSuspect: boolean, maxWait: number): boolean {
    this.inside.set(job, now() + maxWait);
    if (this.suspect) return false;
    if (isSuspect) this.suspect = job;
    return true;
  }

  /** Is called when a job's handler has returned, however late, or will not start. */
  leave(job: object): void {
    this.inside.delete(job);
    if (this.suspect) this.notify();
  }

  /** Lets other jobs start, if it is this suspect that keeps them from it. */
  open(suspect: object): void {
    if (this.suspect !== suspect) return;
    this.suspect = undefined;
    this.notify();
  }

  /** Returns when the gate is open, or when signal aborts. */
  async awaitOpen(signal: AbortSignal): Promise<void> {
    while (this.suspect && !signal.aborted) await this.change(signal);
  }

  /** Waits until each other job has left or has had its time, or until signal aborts. Returns whether all have left. */
  async awaitOthers(suspect: object, signal: AbortSignal): Promise<boolean> {
    while (!signal.aborted && now() < this.othersUntil(suspect)) {
      const timer = after(this.othersUntil(suspect) - now(), () => this.notify());
      await this.change(signal);
      clearTimeout(timer);
    }
    return this.inside.size === 1;
  }

  private othersUntil(suspect: object): number {
    let last = -Infinity;
    for (const [job, until] of this.inside) {
      if (job !== suspect) last = Math.max(last, until);
    }
    return last;
  }

  /** Resolves at the next notify, or when signal aborts, which it has not yet. */
  private change(signal: AbortSignal): Promise<void> {
    return new Promise((resolve) => {
      const done = () => {
        this.watchers.delete(done);
        detach();
        resolve();
      };
      const detach = onAbort(signal, done);
      this.watchers.add(done);
    });
  }

  private notify(): void {
    for (const watcher of this.watchers) watcher();
  }
}
