import { ignore } from "../time";
import { type Connection, isFull, type Link } from "./connection";

// Times are counted in ticks, so that a stall of the client does not add to them.
const SUSPECT_TICKS = 2; // before new connections look for another process
const SINGLE_TICKS = 5; // instead, while the address may be that of one node, which is only slow
const GRACE_TICKS = 2; // that a suspect has left once another process has served
const MAX_PAUSE_TICKS = 5; // between dials while nothing serves
const DIALS_PER_SEARCH = 8; // in one tick, for a process that has no probe
const MAX_SEARCH_DIALS = 128;
const WITNESSES_PER_PROCESS = 8; // makes it unlikely that a random load balancer hides a healthy process

/** A process, or the unknown one behind a connection that is still opening. */
type Backend = number | Link;

const backendOf = (link: Link): Backend => link.process ?? link;

class Suspect {
  /** 0 means never. */
  refusedAt = 0;
  otherServedAt = 0;
  searchDials = 0;
  /** The new connections that have served at other processes. */
  witnesses: { at: number; process: number }[] = [];

  constructor(readonly since: number) {}
}

class Probe {
  askedAt = 0;
  pending = false;
  refused = false;

  constructor(readonly connection: Connection) {}

  get process(): number | undefined {
    return this.connection.failure ? undefined : this.connection.process;
  }
}

/**
 * Watches the server processes behind one address, which may be a load balancer's. The ordinary probe reaches only one.
 *
 * A process that connections wait for is a suspect until a probe of it succeeds. Its connections are closed only on
 * evidence that new ones do better: a new connection has served at another process, and the suspect still has not.
 * The Go and Python packages follow the same rules.
 */
export class Backends {
  private tick = 0;
  private nextDial = 0;
  private pauseTicks = 0;
  /** 0 while none is known. */
  private firstProcess = 0;
  /** Whether another one has been seen too. */
  private balanced = false;
  private suspects = new Map<Backend, Suspect>();
  private ordinary?: Probe;
  /** The extra probes, and those that are still opening. */
  private readonly probes = new Set<Probe>();

  constructor(
    private readonly dial: () => Connection,
    private readonly serves: (connection: Connection) => Promise<boolean>,
  ) {}

  /** Closes the extra probes, and forgets the processes. */
  reset(): void {
    for (const probe of this.probes) probe.connection.close();
    this.probes.clear();
    this.suspects.clear();
    this.ordinary = undefined;
    this.firstProcess = 0;
    this.balanced = false;
  }

  /** Awaits the ordinary probe of the address. */
  askOrdinary(connection: Connection, serves: Promise<boolean>): Promise<boolean> {
    if (this.ordinary?.connection !== connection) this.ordinary = new Probe(connection);
    return this.ask(this.ordinary, serves);
  }

  /** Advances by one tick. It is given the connections to the address that wait for the server, and all of them. */
  step(waiting: Link[], all: Link[]): void {
    this.tick++;
    this.updateSuspects(waiting);
    const overdue = new Map<Backend, Suspect>();
    let dials = 0;
    for (const [backend, suspect] of this.suspects) {
      if (this.hasFailed(backend, suspect)) {
        this.disconnect(backend, all);
      } else if (this.isOverdue(backend, suspect)) {
        overdue.set(backend, suspect);
        dials = Math.max(dials, this.promptDials(backend, suspect));
      }
    }
    if (overdue.size === 0) {
      this.nextDial = this.pauseTicks = 0;
    } else if (this.tick >= this.nextDial) {
      this.pauseTicks = Math.min(2 * this.pauseTicks || 1, MAX_PAUSE_TICKS);
      this.nextDial = this.tick + this.pauseTicks;
      dials = Math.max(dials, 1);
    }
    for (const probe of this.probes) {
      if (probe.connection.failure) this.probes.delete(probe);
      else if (!probe.pending) this.ask(probe, this.serves(probe.connection)).catch(ignore);
    }
    for (let i = 0; i < dials; i++) void this.explore(overdue);
  }

  private updateSuspects(waiting: Link[]): void {
    const backends = new Set(waiting.map(backendOf));
    const { ordinary } = this;
    const unserved = ordinary && !ordinary.connection.failure && (ordinary.pending || ordinary.refused);
    if (unserved) backends.add(backendOf(ordinary.connection));
    backends.delete(0);
    for (const backend of backends) if (typeof backend === "number") this.see(backend);
    if (!this.firstProcess) return;
    const previous = this.suspects;
    this.suspects = new Map([...backends].map((backend) => [backend, previous.get(backend) ?? new Suspect(this.tick)]));
  }

  private see(process: number): void {
    this.firstProcess ||= process;
    this.balanced ||= process !== this.firstProcess;
  }

  private disconnect(backend: Backend, links: Link[]): void {
    this.suspects.delete(backend);
    for (const link of [...links, this.ordinary?.connection]) {
      if (link && backendOf(link) === backend) link.close();
    }
  }

  private probesOf(backend: Backend): Probe[] {
    const probes = this.ordinary ? [this.ordinary, ...this.probes] : [...this.probes];
    return probes.filter((probe) => probe.process === backend);
  }

  /** Whether the handshake or a probe has gone unanswered. */
  private isSilent(backend: Backend): boolean {
    if (typeof backend !== "number") return true;
    return this.probesOf(backend).some((probe) => probe.pending && this.tick - probe.askedAt >= GRACE_TICKS);
  }

  private lacksProbe(backend: Backend): boolean {
    return typeof backend === "number" && this.probesOf(backend).length === 0;
  }

  private isOverdue(backend: Backend, suspect: Suspect): boolean {
    if (this.tick - suspect.since < (this.balanced ? SUSPECT_TICKS : SINGLE_TICKS)) return false;
    return suspect.refusedAt > 0 || this.isSilent(backend) || this.lacksProbe(backend);
  }

  private hasFailed(backend: Backend, { witnesses, refusedAt }: Suspect): boolean {
    const pastGrace = witnesses.filter(({ at }) => this.tick - at >= GRACE_TICKS);
    if (this.lacksProbe(backend)) {
      const processes = new Set([backend, ...witnesses.map(({ process }) => process)]);
      return pastGrace.length >= WITNESSES_PER_PROCESS * processes.size;
    }
    return pastGrace.length > 0 && (this.isSilent(backend) || refusedAt - pastGrace[0].at >= GRACE_TICKS);
  }

  /** Returns the dials that need not wait for the backoff, because the address is a load balancer's and serves. */
  private promptDials(backend: Backend, suspect: Suspect): number {
    const serves = suspect.otherServedAt > 0 && this.tick - suspect.otherServedAt <= SUSPECT_TICKS;
    if (!this.balanced || !serves || suspect.searchDials >= MAX_SEARCH_DIALS) return 0;
    let dials = 0;
    if (this.lacksProbe(backend)) dials = DIALS_PER_SEARCH;
    else if (suspect.witnesses.length === 0) dials = 2; // one may reach the suspect
    suspect.searchDials += dials;
    return dials;
  }

  private async ask(probe: Probe, serves: Promise<boolean>): Promise<boolean> {
    probe.askedAt = this.tick;
    probe.pending = true;
    probe.refused = !(await serves.finally(() => (probe.pending = false)));
    const { process, refused } = probe;
    if (!process) return !refused;
    this.see(process);
    if (refused) {
      const suspect = this.suspects.get(process);
      if (suspect) suspect.refusedAt = this.tick;
    } else {
      this.suspects.delete(process);
      for (const suspect of this.suspects.values()) suspect.otherServedAt = this.tick;
    }
    return !refused;
  }

  /** Probes on a new connection, and keeps that if it has reached a process without a probe. */
  private async explore(suspects: Map<Backend, Suspect>): Promise<void> {
    const connection = this.dial();
    const probe = new Probe(connection);
    this.probes.add(probe);
    const serves = await this.ask(probe, this.serves(connection)).catch(() => false);
    const { process } = probe;
    const full = connection.failure && isFull(connection.failure);
    for (const [backend, suspect] of suspects) {
      if (process && serves) {
        suspect.witnesses.push({ at: this.tick, process });
      } else if (full && this.lacksProbe(backend)) {
        // The suspect may be alive, with no room for a probe.
        suspect.witnesses = [];
        suspect.searchDials = MAX_SEARCH_DIALS;
      }
    }
    if (!process || this.probesOf(process).length > 1) connection.close();
  }
}
