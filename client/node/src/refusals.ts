import { now } from "./time";

const REFUSAL_TIME = 60_000; // the user may gain the permission meanwhile

/** The commands that an ACL has refused. They are not sent again for a while. */
export class Refusals {
  private readonly until = new Map<string, number>();

  has(command: string): boolean {
    const until = this.until.get(command);
    return until !== undefined && now() < until;
  }

  note(command: string): void {
    this.until.set(command, now() + REFUSAL_TIME);
  }
}
