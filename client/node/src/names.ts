import { randomUUID } from "node:crypto";
import { hostname } from "node:os";

/**
 * Returns a new name that tells an operator where to find this process. Its random part makes it unique by itself,
 * since containers can share a host name and a process ID.
 */
export function processName(): string {
  const [first, , , , last] = randomUUID().split("-"); // 80 random bits
  return `${hostname()}:${String(process.pid)}:${first}${last}`;
}
