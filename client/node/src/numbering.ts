import { randomUUID } from "node:crypto";
import type { Arg } from "./failover/protocol";

/** A ONCE session in which each request acknowledges the earlier ones, which then never run. */
export class Numbering {
  private readonly name = randomUUID();
  private seq = 0;

  next(): Arg[] {
    return [this.name, ++this.seq, this.seq - 1];
  }
}
