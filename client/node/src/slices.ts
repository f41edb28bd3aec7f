import { now } from "./time";

const SLICE = 10; // for which handlers may start one after another

const immediate = () => new Promise((resolve) => setImmediate(resolve));

/** Lets ACKs and renewals go out between handlers that block the event loop, since one reply can bring many items. */
export class TimeSlices {
  private began = now();
  private beginning?: Promise<void>;

  get isOver(): boolean {
    return now() - this.began > SLICE;
  }

  next(): Promise<void> {
    return (this.beginning ??= this.begin());
  }

  private async begin(): Promise<void> {
    await immediate(); // the last handler's ACK may be scheduled behind this one
    await immediate();
    this.began = now();
    this.beginning = undefined;
  }
}
