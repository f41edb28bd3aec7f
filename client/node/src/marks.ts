// Takes a member that has failed out of rotation, by the rules of the Go client's Transport.

import { fields } from "./failover/protocol";
import type { Sender } from "./failover/sender";
import type { Fault } from "./faults";

type Members = Map<string, { up: boolean; upIn: number }>;

async function membersOf(sender: Sender, pool: string): Promise<Members> {
  const all = [...fields(await sender.call(["PICKINFO", pool]))].map(([name, about]) => {
    const info = fields(about);
    return [name, { up: String(info.get("state")) === "up", upIn: Number(info.get("up-in")) }] as const;
  });
  return new Map(all);
}

/** Half stay if the request itself may be faulty. Otherwise one does, since this client's network may be. */
function leavesEnough(members: Members, marks: number, { received }: Fault): boolean {
  const up = [...members.values()].filter((member) => member.up).length;
  const marked = [...members.values()].filter((member) => member.upIn > 0).length;
  return up > marks && (!received || 2 * (up - marks) >= up + marked);
}

/** Leaves an existing mark alone, which may be an operator's that must not expire. */
export async function markDown(sender: Sender, pool: string, member: string, ms: number, fault: Fault): Promise<void> {
  const before = await membersOf(sender, pool);
  if (!before.get(member)?.up || !leavesEnough(before, 1, fault)) return;
  await sender.call(["PICKMARK", pool, member, "DOWN", "PX", ms, "REASON", fault.reason]);
  const after = await membersOf(sender, pool); // other clients may have marked the rest meanwhile
  const isMarked = (after.get(member)?.upIn ?? 0) > 0;
  if (isMarked && !leavesEnough(after, 0, fault)) await sender.call(["PICKMARK", pool, member, "UP"]);
}
