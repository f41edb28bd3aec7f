import { now } from "./time";

const REFUSAL_TIME = 60_000; // the cluster or the ACL user may be upgraded meanwhile

/** The commands and options that an older cluster, or an ACL, has refused. They are not sent again for a while. */
export class Refusals {
  private readonly until = new Map<string, number>();

  has(feature: string): boolean {
    const until = this.until.get(feature);
    return until !== undefined && now() < until;
  }

  note(feature: string): void {
    this.until.set(feature, now() + REFUSAL_TIME);
  }
}
