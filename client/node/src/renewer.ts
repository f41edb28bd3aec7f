import { NoLeaseError } from "./errors";
import { type Arg, codeOf, isUnknownOption } from "./failover/protocol";
import { now } from "./time";

const CHECK_EVERY = 60_000; // whether an older cluster has been upgraded

/** The commands for one renewal, without EARLY, by the feature version that each needs. */
export interface Forms {
  1: Arg[];
  [version: number]: Arg[];
}

export interface RenewOptions {
  ttl: number;
  signal?: AbortSignal;
  /** Whether the reply may be COMMITTED, as it may by default. */
  early?: boolean;
}

/** The connections that are reserved for renewals. */
interface RenewalSender {
  callEarly(args: Arg[], signal?: AbortSignal): Promise<unknown>;
  callReserved(args: Arg[], ttl: number, signal?: AbortSignal): Promise<unknown>;
}

/** Such a reply confirms only what was certainly still held when it arrived. */
export const isCommitted = (reply: unknown): boolean => String(reply) === "COMMITTED";

const versionsOf = (forms: Forms): number[] => Object.keys(forms).map(Number);

/** Sends every renewal, in the newest form that the cluster accepts. */
export class Renewer {
  /** Feature versions. */
  private readonly refused = new Set<number>();
  private readonly checkAt = new Map<number, number>();

  constructor(private readonly sender: RenewalSender) {}

  /** Whether the cluster has that feature version, as far as is known. */
  accepts(version: number): boolean {
    return !this.refused.has(version);
  }

  /** Returns the reply, which is falsy if the hold is lost. */
  async renew(forms: Forms, options: RenewOptions): Promise<unknown> {
    const { ttl, signal, early = true } = options;
    const versions = versionsOf(forms);
    const version = Math.max(...versions.filter((each) => this.accepts(each)));
    if (version < Math.max(...versions)) void this.check(forms);
    try {
      if (early && version > 1) return await this.sender.callEarly(forms[version], signal);
      return await this.sender.callReserved(forms[version], ttl, signal);
    } catch (error) {
      if (error instanceof NoLeaseError || codeOf(error) === "WRONGTYPE") return null;
      if (version === 1 || !isUnknownOption(error)) throw error;
    }
    this.refuse(version);
    return this.renew(forms, options);
  }

  /** Tries the newest form, if that is due. No renewal waits for it, because a slow command can delay its refusal. */
  async check(forms: Forms): Promise<void> {
    const version = Math.max(...versionsOf(forms));
    if (now() < (this.checkAt.get(version) ?? 0)) return;
    this.checkAt.set(version, now() + CHECK_EVERY);
    try {
      await this.sender.callReserved(forms[version], Infinity);
    } catch (error) {
      if (isUnknownOption(error)) this.refuse(version);
      return;
    }
    this.checkAt.set(version, Infinity);
    for (const refused of this.refused) {
      if (refused <= version) this.refused.delete(refused);
    }
  }

  private refuse(version: number): void {
    this.refused.add(version);
    this.checkAt.set(version, now() + CHECK_EVERY);
  }
}
